/**
 * Kafka ACLs. The default is to deny.
 *
 * A client is allowed if an entry allows the operation and none denies it, in any order. Source: the section on authorisation in
 * the documentation of Kafka 4.x.
 */

export const resourceTypes = ['topic', 'group', 'cluster', 'transactional-id'] as const
export type ResourceType = (typeof resourceTypes)[number]

export const aclOperations = [
  'read',
  'write',
  'create',
  'delete',
  'alter',
  'describe',
  'cluster-action',
  'describe-configs',
  'alter-configs',
  'idempotent-write',
] as const
export type AclOperation = (typeof aclOperations)[number]

/** The resources that a rule applies to. */
export interface AclPattern {
  readonly resource: ResourceType
  /** `prefixed`: all names that begin with `name`. The literal name `*` means all names. */
  readonly pattern: 'literal' | 'prefixed'
  readonly name: string
}

/** Allows or denies one operation for a principal and a host. */
export interface AclEntry {
  /** `User:NAME`, or `User:*` for all users. */
  readonly principal: string
  /** An IP address, or `*`. */
  readonly host: string
  readonly operation: AclOperation | 'all'
  readonly permission: 'allow' | 'deny'
}

export interface Acl extends AclPattern, AclEntry {}

export interface AclClient {
  /** Undefined for an unauthenticated client. Rules for `User:*` do not apply to it. */
  readonly user: string | undefined
  readonly host: string
}

/** The name of the only resource of type `cluster`. */
export const clusterName = 'kafka-cluster'
const anything = '*'
/** Rules for this principal are for clients without a user, as in Kafka. */
export const anonymous = 'ANONYMOUS'
/** A name that no rule has. `allowsAny` tests it in place of a wildcard. */
const unusedName = '\0'

/**
 * For each operation, the others whose permission implies it. Only allowing carries over: denying `read` does not deny
 * `describe`.
 */
const implying: Partial<Record<AclOperation, ReadonlySet<string>>> = {
  describe: new Set(['read', 'write', 'delete', 'alter']),
  'describe-configs': new Set(['alter-configs']),
}

// ---- decisions ----------------------------------------------------------------------------------------------

/** All rules, indexed by resource. The host of a client must be canonical: `authorize` sees to that. */
export class AclRules {
  readonly #literal = new Map<string, AclEntry[]>()
  readonly #prefixed = new Map<string, AclEntry[]>()
  /** The lengths of the prefixes of each type. */
  readonly #lengths = new Map<ResourceType, Set<number>>()

  constructor(acls: Iterable<Acl>) {
    for (const acl of acls) {
      const rules = acl.pattern === 'literal' ? this.#literal : this.#prefixed
      const key = keyOf(acl.resource, acl.name)
      rules.set(key, [...(rules.get(key) ?? []), { ...acl, host: canonicalHost(acl.host) }])
      if (acl.pattern === 'literal') continue
      this.#lengths.set(acl.resource, (this.#lengths.get(acl.resource) ?? new Set()).add(acl.name.length))
    }
  }

  allows(client: AclClient, operation: AclOperation, resource: ResourceType, name: string): boolean {
    let isAllowed = false
    for (const entry of this.#entriesFor(resource, name)) {
      if (!isAbout(entry, client, operation)) continue
      if (entry.permission === 'deny') return false
      isAllowed = true
    }
    return isAllowed
  }

  /** Whether there is a name with which the client may do this. Nothing of this name has to exist. */
  allowsAny(client: AclClient, operation: AclOperation, resource: ResourceType): boolean {
    const names = (rules: ReadonlyMap<string, unknown>): string[] =>
      [...rules.keys()]
        .filter((key) => key.startsWith(`${resource}/`))
        .map((key) => key.slice(resource.length + 1))
    return (
      names(this.#literal).some((name) =>
        this.allows(client, operation, resource, name === anything ? unusedName : name),
      ) || names(this.#prefixed).some((name) => this.allows(client, operation, resource, name + unusedName))
    )
  }

  *#entriesFor(resource: ResourceType, name: string): Iterable<AclEntry> {
    yield* this.#literal.get(keyOf(resource, name)) ?? []
    if (name !== anything) yield* this.#literal.get(keyOf(resource, anything)) ?? []
    for (const length of this.#lengths.get(resource) ?? []) {
      if (length <= name.length) yield* this.#prefixed.get(keyOf(resource, name.slice(0, length))) ?? []
    }
  }
}

/**
 * One spelling for each IP address. A server that listens on IPv6 sees `::ffff:10.0.0.1` for an IPv4 client, and Kafka's tools
 * write `0:0:0:0:0:0:0:1` for `::1`.
 */
export function canonicalHost(host: string): string {
  if (!host.includes(':')) return host
  const address = host.toLowerCase().replace(/%.*$/, '')
  if (/^::ffff:\d+\./.test(address)) return address.slice('::ffff:'.length)
  const [before = [], after = []] = address.split('::').map((part) => (part === '' ? [] : part.split(':')))
  const zeros = address.includes('::') ? Math.max(8 - before.length - after.length, 0) : 0
  return [...before, ...Array(zeros).fill('0'), ...after]
    .map((group) => group.replace(/^0+(?=.)/, ''))
    .join(':')
}

function isAbout(entry: AclEntry, { user, host }: AclClient, operation: AclOperation): boolean {
  const isUser =
    entry.principal === `User:${user ?? anonymous}` || (user !== undefined && entry.principal === 'User:*')
  if (!isUser || (entry.host !== anything && entry.host !== host)) return false
  if (entry.operation === 'all' || entry.operation === operation) return true
  return entry.permission === 'allow' && implying[operation]?.has(entry.operation) === true
}

function keyOf(resource: ResourceType, name: string): string {
  return `${resource}/${name}`
}

// ---- search -------------------------------------------------------------------------------------------------

/** Fields that are undefined match everything. */
export interface AclFilter {
  readonly resource: ResourceType | undefined
  readonly name: string | undefined
  /** `match`: all patterns that `name` fits. The other values select a pattern with exactly this name. */
  readonly pattern: 'literal' | 'prefixed' | 'match' | undefined
  readonly principal: string | undefined
  readonly host: string | undefined
  readonly operation: AclOperation | 'all' | undefined
  readonly permission: 'allow' | 'deny' | undefined
}

export function isMatch(acl: Acl, filter: AclFilter): boolean {
  const isSame = <Field extends 'resource' | 'principal' | 'host' | 'operation' | 'permission'>(
    field: Field,
  ): boolean => filter[field] === undefined || filter[field] === acl[field]
  return (
    isSame('resource') &&
    isSame('principal') &&
    isSame('host') &&
    isSame('operation') &&
    isSame('permission') &&
    isPatternMatch(acl, filter)
  )
}

function isPatternMatch(acl: Acl, { name, pattern }: AclFilter): boolean {
  if (pattern === 'literal' || pattern === 'prefixed') {
    if (acl.pattern !== pattern) return false
  } else if (pattern === 'match' && name !== undefined) {
    return acl.pattern === 'prefixed' ? name.startsWith(acl.name) : acl.name === name || acl.name === anything
  }
  return name === undefined || acl.name === name
}
