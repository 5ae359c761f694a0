/**
 * authenticator: the cryptography behind `auth`. It hashes and verifies passwords, runs SCRAM, and issues and checks tokens.
 *
 * Files in reading order: `scram`, `passwords`, `bcrypt`, `authenticator`, `web-tokens`; for OpenID Connect, `provider-keys`,
 * `provider-signature` and `provider-verifier`.
 */
export { type AuthenticatorOptions, createAuthenticator } from './authenticator.ts'
export { isSafeUrl, ProviderKeys } from './provider-keys.ts'
export { type ProviderSettings, ProviderVerifier } from './provider-verifier.ts'
export { isEqual, proveScram, saltPassword, scramVerifier } from './scram.ts'
export { type WebTokenKeys, type WebTokenMethod, webTokenMethods } from './web-tokens.ts'
