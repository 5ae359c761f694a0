import type {
  AlterClientQuotasRequestOperation,
  DescribeClientQuotasRequest,
  DescribeClientQuotasRequestComponent,
  QuotaEntity,
} from '../codec/index.ts'
import { type Failure, refusal } from './error-map.ts'

/**
 * The entity of a quota, as a string: `client-id=reports`, or `client-id` for all client ids without a quota of their own. Names
 * are encoded like a part of a URL. The catalog has quotas under this string.
 */
type Clients = string

type Kind = 'integer' | 'unsupported'

/** The rates that a quota can limit, for each kind of client. Source: QuotaConfig of Kafka 4.2. */
const keysOf: ReadonlyMap<string, ReadonlyMap<string, Kind>> = new Map([
  [
    'client-id',
    new Map<string, Kind>([
      ['producer_byte_rate', 'integer'],
      ['consumer_byte_rate', 'integer'],
      ['request_percentage', 'unsupported'],
      ['controller_mutation_rate', 'unsupported'],
    ]),
  ],
  ['ip', new Map<string, Kind>([['connection_creation_rate', 'integer']])],
])

export function clientsOf(type: string, name: string | undefined): Clients {
  return name === undefined ? type : `${type}=${encodeURIComponent(name)}`
}

export function entityOf(clients: Clients): QuotaEntity {
  const [entityType = '', name] = clients.split('=')
  return { entityType, entityName: name === undefined ? undefined : decodeURIComponent(name) }
}

/** Whom an entity of AlterClientQuotas means, or why it is refused. */
export function readEntity(entity: readonly QuotaEntity[]): Clients | Failure {
  const [first, second] = entity
  if (first === undefined) return refusal('invalidRequest', 'the quota names no clients')
  const { entityType, entityName } = first
  if (entity.some((each) => each.entityType === 'user'))
    return refusal('invalidRequest', 'there are no users, so a quota is for a client-id or an ip')
  if (second !== undefined)
    return refusal('invalidRequest', 'a quota is for one client-id or one ip, not for a combination')
  if (!keysOf.has(entityType))
    return refusal('invalidRequest', `a quota is for a client-id or an ip, not for "${entityType}"`)
  if (entityName === undefined || entityType !== 'ip') return clientsOf(entityType, entityName)
  const address = addressOf(entityName)
  if (address === undefined) return refusal('invalidRequest', `"${entityName}" is no IP address`)
  return clientsOf(entityType, address)
}

/** The new quota, or why a change is refused. */
export function applyOperations(
  clients: Clients,
  quota: Readonly<Record<string, string>>,
  operations: readonly AlterClientQuotasRequestOperation[],
): Readonly<Record<string, string>> | Failure {
  const changed = new Map(Object.entries(quota))
  const { entityType } = entityOf(clients)
  for (const { key, value, remove } of operations) {
    const kind = keysOf.get(entityType)?.get(key)
    if (kind === undefined) return refusal('invalidRequest', `"${key}" is no quota for an ${entityType}`)
    if (remove) {
      changed.delete(key)
      continue
    }
    if (kind === 'unsupported') return refusal('invalidRequest', `quotas for ${key} are not supported`)
    if (!(Number.isSafeInteger(value) && value > 0))
      return refusal('invalidRequest', `${key} must be an integer greater than 0, not ${value}`)
    changed.set(key, String(value))
  }
  return Object.fromEntries(changed)
}

const matchTypes = { exact: 0, default: 1, any: 2 } as const

/** Why Kafka refuses a filter; undefined if it accepts it. */
export function filterProblem({ components }: DescribeClientQuotasRequest): Failure | undefined {
  const types = components.map(({ entityType }) => entityType)
  const unknown = types.find((type) => type !== 'user' && !keysOf.has(type))
  if (unknown !== undefined) return refusal('unsupportedVersion', `quotas are not for "${unknown}"`)
  if (new Set(types).size < types.length)
    return refusal('invalidRequest', 'the filter has a type of clients twice')
  if (types.includes('ip') && types.length > 1)
    return refusal('invalidRequest', 'a filter for an ip cannot have other parts')
  const isWrong = ({ matchType, match }: DescribeClientQuotasRequestComponent): boolean =>
    matchType === matchTypes.exact
      ? match === undefined
      : match !== undefined || !(matchType === matchTypes.default || matchType === matchTypes.any)
  return components.some(isWrong)
    ? refusal('invalidRequest', 'a part of the filter does not say which clients it means')
    : undefined
}

/** Without `strict`, an empty filter matches all. */
export function isMatch(clients: Clients, { components, strict }: DescribeClientQuotasRequest): boolean {
  const { entityType, entityName } = entityOf(clients)
  if (components.length === 0) return !strict
  return components.every((component) => {
    if (component.entityType !== entityType) return false
    return component.matchType === matchTypes.any || component.match === entityName
  })
}

/** An IP address in the form in which connections have it; undefined if it is none. */
function addressOf(text: string): string | undefined {
  if (/^\d{1,3}(\.\d{1,3}){3}$/.test(text))
    return text.split('.').every((part) => Number(part) <= 255) ? text : undefined
  if (!text.includes(':') || !URL.canParse(`http://[${text}]`)) return undefined
  return new URL(`http://[${text}]`).hostname.slice(1, -1)
}
