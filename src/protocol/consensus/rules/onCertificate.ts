import { admitCertificate } from "../certificates.ts";
import { reject, type Draft } from "../draft.ts";
import type { CertificateReceived } from "../input.ts";
import { refuseCertificate } from "../admission.ts";

/** Handles a certificate from any peer (NOTAR-1, NOTAR-2). */
export function onCertificate(draft: Draft, input: CertificateReceived): void {
  const refusal = refuseCertificate(draft.context, draft.state, input.certificate);
  if (refusal === undefined) admitCertificate(draft, input.certificate);
  else reject(draft, input.from, refusal);
}
