import { networkInterfaces } from 'node:os'
import type { Address } from '../../base/io/index.ts'
import { messageOf } from '../../base/util/index.ts'
import { parseAddress } from '../../replication/groups/index.ts'
import { advertisedRedis } from './advertised-urls.ts'
import { type FlagName, type FlagValues, invalid, listOf } from './flags.ts'

/** Ports that serve only the schema registry. */
export interface SchemaRegistryConfig {
  readonly addresses: readonly Address[]
  readonly advertised: Address | undefined
  /** Whether the start fails if one of the addresses is in use. */
  readonly isRequired: boolean
}

const [listen, advertise] = ['listen-schema-registry-urls', 'advertise-schema-registry-url'] as const

/** Empty without such ports. `clientUrls` are those that etcd clients get. Error `flag-invalid`. */
export function schemaRegistryOf(
  values: FlagValues,
  clientUrls: readonly string[],
): { readonly schemaRegistry?: SchemaRegistryConfig } {
  const [addresses, wanted] = [schemaRegistryAddresses(values), addressesIn(values, advertise)]
  if (wanted.length > Math.min(1, addresses.length))
    throw invalid(values, advertise, `must be one URL, and needs --${listen}`)
  if (addresses.length === 0) return {}
  if (values.join !== '' && values.roles === '')
    throw invalid(values, listen, 'with --join, it needs --roles')
  const advertised = advertisedRedis([...wanted, ...addresses], clientUrls, networkInterfaces())
  return { schemaRegistry: { addresses, advertised, isRequired: !values[listen].includes('?optional') } }
}

export function schemaRegistryAddresses(values: FlagValues): Address[] {
  return addressesIn(values, listen)
}

/** Reads addresses as in Confluent's `listeners`, or only `host:port`. No host means all addresses of the machine. */
function addressesIn(values: FlagValues, name: FlagName): Address[] {
  return listOf(values, name).map((text) => {
    const [, scheme = 'http', host, port] =
      /^(?:(https?):\/\/)?([^/@]*):(\d+)\/?(?:\?optional)?$/i.exec(text) ?? []
    if (port === undefined)
      throw invalid(values, name, `"${text}" must have the form http://host:port or https://host:port`)
    try {
      return parseAddress(`${scheme.toLowerCase()}://${host || '0.0.0.0'}:${port}`)
    } catch (error) {
      throw invalid(values, name, messageOf(error))
    }
  })
}
