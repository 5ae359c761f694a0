/**
 * sdk/tracing: spans for records and jobs, if the program uses OpenTelemetry. The context of a span that sends travels in the
 * headers, and is the parent of the span that processes. So one trace leads from a request to its jobs.
 *
 * Invariants
 * 1. Without a registered tracer provider, nothing is loaded, and no record changes.
 * 2. A context that the caller has put into the headers stays.
 *
 * Files in reading order: `api` (finds the optional package), `spans`.
 *
 * Sources: OpenTelemetry's "Semantic conventions for messaging spans", and the attribute names of its package
 * `semantic-conventions`.
 */
export { isTraced } from './api.ts'
export { beginSend, type Destination, type Sending, traceProcess, traceSend } from './spans.ts'
