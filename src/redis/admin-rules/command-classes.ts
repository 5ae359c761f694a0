// How Redis 7.4 classifies its commands, for COMMAND and ACL CAT. Names are in lower case, such as `get` and `client|list`.
import { commandFacts, type Facts, type Group, subcommandsOf } from '../commands/index.ts'

/** The ACL categories, in the order of ACL CAT. */
export const categories: readonly string[] = words(
  `keyspace read write set sortedset list hash string bitmap hyperloglog geo stream pubsub admin fast slow blocking dangerous
  connection transaction scripting json search`,
)

/** The part of a command's `Facts` that classifies the command or a subcommand. */
interface Classes {
  readonly group: Group
  readonly flags?: readonly string[]
  readonly categories?: readonly string[]
  readonly hasMovableKeys?: boolean
}

const byName: ReadonlyMap<string, Classes> = new Map(
  [...commandFacts].flatMap(([name, facts]) => [
    [name.toLowerCase(), facts],
    ...classesOfSubcommands(name, facts),
  ]),
)

/** The groups whose name in COMMAND DOCS differs from their ACL category. */
const groupNames: Partial<Record<Group, string>> = {
  keyspace: 'generic',
  sortedset: 'sorted-set',
  transaction: 'transactions',
}

/** Whether the command is in the category `admin`. */
export function isAdministrative(name: string): boolean {
  return hasFlag(name, 'admin')
}

/** Returns the flags of COMMAND INFO that the command's `Facts` state. The server derives the others. */
export function flagsOf(name: string): readonly string[] {
  return namesOfTrue({
    admin: isAdministrative(name),
    pubsub: subjectOf(name) === 'pubsub',
    fast: hasFlag(name, 'fast'),
    movablekeys: byName.get(name)?.hasMovableKeys === true,
  })
}

/** Returns the ACL categories of a command. `flags` are all its flags in COMMAND INFO. */
export function categoriesOf(name: string, flags: readonly string[]): readonly string[] {
  const listed = byName.get(name)?.categories ?? []
  if (subjectOf(name) === 'search')
    return categories.filter((category) => category === 'search' || listed.includes(category))
  const own = namesOfTrue({
    [subjectOf(name)]: true,
    read: flags.includes('readonly') && subjectOf(name) !== 'scripting',
    ...Object.fromEntries([...flags, ...listed].map((flag) => [flag, true])),
    slow: !flags.includes('fast'),
    dangerous: flags.includes('admin') || hasFlag(name, 'dangerous'),
  })
  return categories.filter((category) => own.includes(category))
}

/** The group in COMMAND DOCS. */
export function groupOf(name: string): string {
  const subject = subjectOf(name)
  return groupNames[subject] ?? subject
}

/** A subcommand has the group of its command, and flags of its own. */
function classesOfSubcommands(command: string, { group, subcommands }: Facts): [string, Classes][] {
  if (subcommands === undefined) return []
  return [...subcommandsOf(command, subcommands).values()].map(({ name, flags }) => [name, { group, flags }])
}

function subjectOf(name: string): Group {
  return byName.get(name)?.group ?? 'server'
}

function hasFlag(name: string, flag: 'admin' | 'fast' | 'dangerous'): boolean {
  return byName.get(name)?.flags?.includes(flag) === true
}

function namesOfTrue(facts: Readonly<Record<string, boolean>>): readonly string[] {
  return Object.keys(facts).filter((name) => facts[name])
}

function words(text: string): readonly string[] {
  return text.split(/\s+/)
}
