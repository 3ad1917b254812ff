import { collectDefaultMetrics, type Registry } from "@prometheus-io/client";

/** The library's default of 10 ms would wake an idle process a hundred times a second. */
const EVENT_LOOP_SAMPLE_MS = 100;
/** Each sample of the utilization is kept in a summary for a minute. */
const UTILIZATION_SAMPLE_MS = 1_000;

/** Registers the standard metrics for CPU time, memory and event loop delay. The delay percentiles include the sampling interval. */
export function measureProcess(register: Registry, prefix = ""): void {
  collectDefaultMetrics({
    register,
    prefix,
    eventLoopMonitoringPrecision: EVENT_LOOP_SAMPLE_MS,
    eventLoopUtilizationTimeout: UTILIZATION_SAMPLE_MS,
  });
}
