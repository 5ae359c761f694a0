import type {
  AlterClientQuotasRequestOperation,
  DescribeClientQuotasRequest,
  DescribeClientQuotasRequestComponent,
  QuotaEntity,
} from '../../codec/index.ts'
import { type Failure, refusal } from '../requests/index.ts'

/**
 * The entity of a quota, as a string: `client-id=reports`, or `client-id` for all client ids without a quota of their own. Names
 * are encoded like a part of a URL. A user can be combined with a client id, as in `user=ann&client-id`. The catalog has quotas
 * under this string.
 */
type Clients = string

type Kind = 'integer' | 'unsupported'

const requestKeys = new Map<string, Kind>([
  ['producer_byte_rate', 'integer'],
  ['consumer_byte_rate', 'integer'],
  ['request_percentage', 'unsupported'],
  ['controller_mutation_rate', 'unsupported'],
])

/** The rates that a quota can limit, for each kind of client. Source: QuotaConfig of Kafka 4.2. */
const keysOf: ReadonlyMap<string, ReadonlyMap<string, Kind>> = new Map([
  ['user', requestKeys],
  ['client-id', requestKeys],
  ['ip', new Map<string, Kind>([['connection_creation_rate', 'integer']])],
])

/** A quota that can apply to a connection, and the clients with whom the connection would share it. */
export type Candidate = readonly [quota: Clients, sharers: Clients]

/**
 * Returns the quotas that can apply to a client; the first one that is set does. Source: DefaultQuotaCallback in Kafka's
 * ClientQuotaManager.
 */
export function candidatesOf(userName: string | undefined, clientId: string): readonly Candidate[] {
  const client = clientsOf('client-id', clientId)
  const byClient: Candidate[] = [
    [client, client],
    ['client-id', client],
  ]
  if (userName === undefined) return byClient
  const user = clientsOf('user', userName)
  const both = `${user}&${client}`
  const byUser = (users: Clients): Candidate[] => [
    [`${users}&${client}`, both],
    [`${users}&client-id`, both],
    [users, user],
  ]
  return [...byUser(user), ...byUser('user'), ...byClient]
}

export function clientsOf(type: string, name: string | undefined): Clients {
  return name === undefined ? type : `${type}=${encodeURIComponent(name)}`
}

export function entityOf(clients: Clients): QuotaEntity[] {
  return clients.split('&').map((part) => {
    const [entityType = '', name] = part.split('=')
    return { entityType, entityName: name === undefined ? undefined : decodeURIComponent(name) }
  })
}

/** Whom an entity of AlterClientQuotas means, or why it is refused. */
export function readEntity(entity: readonly QuotaEntity[]): Clients | Failure {
  const parts = entity[0]?.entityType === 'user' ? entity : entity.toReversed()
  const [first, second] = parts
  if (first === undefined) return refusal('invalidRequest', 'the quota names no clients')
  const { entityType, entityName } = first
  const isPair = parts.length === 2 && entityType === 'user' && second?.entityType === 'client-id'
  if (second !== undefined && !isPair)
    return refusal('invalidRequest', 'a quota can only combine one user with one client-id')
  if (!keysOf.has(entityType))
    return refusal('invalidRequest', `a quota is for a user, a client-id or an ip, not for "${entityType}"`)
  if (entityName === undefined || entityType !== 'ip')
    return parts.map((part) => clientsOf(part.entityType, part.entityName)).join('&')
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
  const entityType = entityOf(clients)[0]?.entityType ?? ''
  for (const { key, value, remove } of operations) {
    const kind = keysOf.get(entityType)?.get(key)
    if (kind === undefined)
      return refusal('invalidRequest', `"${key}" is no quota for the type ${entityType}`)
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
  const unknown = types.find((type) => !keysOf.has(type))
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

/** Whether the entity of a quota matches a filter. With `strict`, it must have no other parts than those of the filter. */
export function isMatch(clients: Clients, { components, strict }: DescribeClientQuotasRequest): boolean {
  const parts = entityOf(clients)
  if (strict && parts.length !== components.length) return false
  return components.every(({ entityType, matchType, match }) =>
    parts.some(
      (part) => part.entityType === entityType && (matchType === matchTypes.any || match === part.entityName),
    ),
  )
}

/** An IP address in the form in which connections have it; undefined if it is none. */
function addressOf(text: string): string | undefined {
  if (/^\d{1,3}(\.\d{1,3}){3}$/.test(text))
    return text.split('.').every((part) => Number(part) <= 255) ? text : undefined
  if (!text.includes(':') || !URL.canParse(`http://[${text}]`)) return undefined
  return new URL(`http://[${text}]`).hostname.slice(1, -1)
}
