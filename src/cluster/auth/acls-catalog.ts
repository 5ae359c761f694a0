import { QuorateError, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import type { CatalogChange, CatalogReads } from '../catalog/index.ts'
import { type Acl, type AclEntry, type AclPattern, AclRules } from './acls.ts'
import { encodeUser, type UserEntry, userPrefix } from './entries.ts'

const prefix = 'kafka-acl/'

/** All rules in the catalog. Error: `data-damaged`. */
export function readAcls(catalog: Pick<CatalogReads, 'entries'>): readonly Acl[] {
  return catalog.entries(prefix).flatMap(({ name: entryName, value }) => {
    const [resource, pattern, ...rest] = entryName.slice(prefix.length).split('/')
    const about = { resource, pattern, name: rest.join('/') } as AclPattern
    return readEntries(entryName, value).map((entry) => ({ ...about, ...entry }))
  })
}

function readEntries(name: string, value: Uint8Array): readonly AclEntry[] {
  try {
    const { entries } = JSON.parse(utf8Decode(value) ?? '') as { readonly entries: readonly AclEntry[] }
    if (Array.isArray(entries)) return entries
  } catch {
    // Reported below.
  }
  throw new QuorateError('data-damaged', `the catalog entry ${name} has no access rules`)
}

/** Returns the changes of the catalog that replace `before` by `after`. Both are complete lists of the rules. */
export function aclChanges(before: readonly Acl[], after: readonly Acl[]): readonly CatalogChange[] {
  const [old, next] = [byPattern(before), byPattern(after)]
  return [...new Set([...old.keys(), ...next.keys()])].flatMap((name) => {
    const text = next.get(name)
    if (text === old.get(name)) return []
    return [{ name, value: text === undefined ? undefined : utf8Encode(text), expected: undefined }]
  })
}

/** Groups the rules by the name of their catalog entry, and returns the JSON value of each entry. */
function byPattern(acls: readonly Acl[]): ReadonlyMap<string, string> {
  const entries = new Map<string, Set<string>>()
  for (const { resource, pattern, name, principal, host, operation, permission } of acls) {
    const entryName = `${prefix}${resource}/${pattern}/${name}`
    const text = JSON.stringify({ principal, host, operation, permission })
    entries.set(entryName, (entries.get(entryName) ?? new Set()).add(text))
  }
  return new Map(Array.from(entries, ([name, texts]) => [name, `{"entries":[${[...texts].sort().join()}]}`]))
}

/** The rules in the catalog, indexed anew after each change. */
export class AclDirectory {
  readonly #catalog: CatalogReads
  #version: number | undefined
  #rules = new AclRules([])

  constructor(catalog: CatalogReads) {
    this.#catalog = catalog
  }

  /**
   * Returns the rules. They are read again if `version`, that of the entry `access`, differs: every change of a rule changes it.
   */
  at(version: number): AclRules {
    if (version !== this.#version) this.#rules = new AclRules(readAcls(this.#catalog))
    this.#version = version
    return this.#rules
  }
}

/** Gives a user these credentials. A user who does not exist is created without roles. */
export function credentialsChange(
  catalog: Pick<CatalogReads, 'get'>,
  user: string,
  entry: UserEntry,
): CatalogChange {
  const name = userPrefix + user
  return { name, value: encodeUser(entry, catalog.get(name)?.value), expected: undefined }
}
