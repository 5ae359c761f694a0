/**
 * sdk/messaging: the calls of a node or client that use the Kafka protocol, and the way to brokers elsewhere. It is a
 * lazy module, which is loaded with the first such call. So sdk/embedded and sdk/client import no values from the
 * modules behind it, and a program that uses only keys does not pay for them.
 *
 * Files in reading order: `messaging`, `remote-route` (TLS and SASL), `scram-login`.
 */
export { type Messaging, type MessagingOwner, openMessaging } from './messaging.ts'
export { remoteRoute, type SaslMechanism } from './remote-route.ts'
export { scramLogin } from './scram-login.ts'
