/**
 * base/x509: what `node:crypto` cannot do with certificates: to create one, and to list its critical extensions. It is a lazy
 * module, because its library takes long to load.
 *
 * Files in reading order: `create`, `extensions`.
 *
 * Source: RFC 5280.
 */
export { type CertificateOptions, createCertificate, type KeyPair } from './create.ts'
export { hasOnlyKnownCriticalExtensions } from './extensions.ts'
