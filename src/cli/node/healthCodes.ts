/** The problem should go away by itself. */
export const EXIT_NOT_READY = 3;
/** The operator has to act. */
export const EXIT_NEEDS_OPERATOR = 4;
