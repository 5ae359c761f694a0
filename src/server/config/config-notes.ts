/** Warnings about flags that are valid, but probably not what the operator wants. */
import type { Address } from '../../base/io/index.ts'
import { defaultGroupLimits, parseAddress, urlOf } from '../../replication/groups/index.ts'
import { isWildcard } from '../wiring/index.ts'
import type { ClientAddress } from './advertised-urls.ts'
import type { FlagValues } from './flags.ts'

/** Every member must be able to store a write, so the size limit of writes is not a flag of one member. */
export function notesOnWriteSize(requestBytesMax: number): string[] {
  const { commandBytesMax } = defaultGroupLimits
  if (requestBytesMax <= commandBytesMax) return []
  return [`--max-request-bytes is ${requestBytesMax}, but a write is limited to ${commandBytesMax} bytes`]
}

/** A certificate without an https URL, or beside an http URL, is probably a mistake. */
export function notesOnPlainClients(values: FlagValues, clientAddresses: readonly ClientAddress[]): string[] {
  if (values['cert-file'] === '' && values['trusted-ca-file'] === '' && values['auto-tls'] !== 'true')
    return []
  return clientAddresses
    .filter(({ isSecure, socketPath }) => !isSecure && socketPath === undefined)
    .map(
      (address) =>
        `clients at ${urlOf(address)} need no TLS and no certificate; write https:// to change that`,
    )
}

export function notesOnPlainPeers(values: FlagValues, peerAddresses: readonly Address[]): string[] {
  if (values['peer-cert-file'] === '' && values['peer-auto-tls'] !== 'true') return []
  return peerAddresses
    .filter(({ isSecure, isTlsOptional }) => !isSecure || isTlsOptional)
    .map(({ host, port }) => {
      const url = urlOf({ host, port })
      return `members can connect to ${url} without TLS and without a certificate; write only https:// to change that`
    })
}

/** Warns if clients and members have the same authority. That is common, and lets every client act as a member. */
export function notesOnSharedAuthority(values: FlagValues): string[] {
  const file = values['peer-trusted-ca-file']
  const isLimited = values['peer-cert-allowed-cn'] !== '' || values['peer-cert-allowed-hostname'] !== ''
  if (file === '' || file !== values['trusted-ca-file'] || isLimited) return []
  return [
    `clients with a certificate from ${file} can act as members: name the members in --peer-cert-allowed-cn`,
  ]
}

/** Warns about unreachable peer URLs. They are not replaced, because member ids are derived from them. */
export function notesOnPeerUrls(peerUrls: readonly string[]): string[] {
  return peerUrls
    .filter((url) => isWildcard(parseAddress(url)))
    .map((url) => `other members cannot connect to ${url}; set --initial-advertise-peer-urls`)
}
