/**
 * tls: certificates for clients and peers, which are reloaded when their files change.
 *
 * Files in reading order: `tls`, `revocation-list`, `der`, `tls-networks` (connections), `tls-addresses` (where a peer may come
 * from), `advertised-hosts` (what a certificate must name), `expiry`.
 */
export { clientHostsOf, peerHostsOf } from './advertised-hosts.ts'
export { certificateEndsOf } from './expiry.ts'
export { createTlsServer, missingHostsOf, renewalProblemOf } from './tls.ts'
export { peerNetwork, secureNetwork } from './tls-networks.ts'
