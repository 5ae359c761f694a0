// The syntax of ACL SETUSER.
import { bytesFromLatin1, utf8Decode } from '../../base/util/index.ts'
import type { RedisKeyRule } from '../../cluster/auth/index.ts'
import { Glob } from '../commands/index.ts'
import { problemOfCommandRule } from './command-names.ts'

export type Refusal = { readonly error: string }

export type SelectorRule =
  | { readonly kind: 'command'; readonly text: string }
  | { readonly kind: 'key'; readonly key: RedisKeyRule }
  | { readonly kind: 'channel'; readonly pattern: string }
  | { readonly kind: 'resetkeys' | 'resetchannels' }

export type Rule =
  | SelectorRule
  | { readonly kind: (typeof userWords)[number] }
  | { readonly kind: 'addPassword' | 'removePassword'; readonly password: string }
  | { readonly kind: 'addHash' | 'removeHash'; readonly hash: string }
  | { readonly kind: 'selector'; readonly rules: readonly SelectorRule[] }

/** A rule, or the reason why it is refused. */
type Read<Result> = Result | string

/** The most arguments of ACL SETUSER and DELUSER. Two entries for each deleted user must fit into one change of the catalog. */
const argumentCountMax = 400
export const argumentSizeMax = 1_024
/** The most passwords in one request. Each takes up to a second to hash. */
export const passwordCountMax = 16

const userWords = ['on', 'off', 'nopass', 'resetpass', 'clearselectors'] as const
const synonyms: ReadonlyMap<string, readonly string[]> = new Map([
  ['allkeys', ['~*']],
  ['allchannels', ['&*']],
  ['allcommands', ['+@all']],
  ['nocommands', ['-@all']],
  ['reset', ['off', 'resetpass', 'resetkeys', 'resetchannels', '-@all', 'clearselectors']],
  // These two rules always hold, so they change nothing. `alldbs` is in each line that Valkey 9 saves.
  ['sanitize-payload', []],
  ['alldbs', []],
  ['', []],
])
const reasons: readonly (readonly [rules: RegExp, reason: string])[] = [
  [/^skip-sanitize-payload$/i, 'Payloads are always checked'],
  [/^(db=|resetdbs$)/i, 'Permissions hold in every database: separate users by key patterns'],
]
const keyPrefixes = { read: '%R~', write: '%W~', readwrite: '~' }

/** Reads the arguments of ACL SETUSER. The name and the passwords in the result are Unicode. */
export function readSetUser(
  args: readonly string[],
): { readonly name: string; readonly rules: readonly Rule[] } | Refusal {
  const excess = excessOfArguments('acl|setuser', args)
  if (excess !== undefined) return excess
  const name = utf8Decode(bytesFromLatin1(args[0] ?? ''))
  if (name === undefined || name === '') return { error: 'ERR Usernames must be UTF-8, and not empty' }
  if (hasSpace(name)) return { error: "ERR Usernames can't contain spaces or null characters" }
  const rules: Rule[] = []
  for (const text of withoutSynonyms(withWholeSelectors(args.slice(1)))) {
    const rule = readRule(text)
    if (typeof rule === 'string') return refusalOfRule(text, rule)
    rules.push(rule)
  }
  if (passwordsIn(rules).size > passwordCountMax)
    return { error: `ERR A request names at most ${passwordCountMax} passwords` }
  return { name, rules }
}

export function excessOfArguments(command: string, args: readonly string[]): Refusal | undefined {
  if (args.length <= argumentCountMax && args.every((arg) => arg.length <= argumentSizeMax)) return undefined
  return { error: `ERR '${command}' takes at most ${argumentCountMax} arguments of ${argumentSizeMax} bytes` }
}

export function passwordsIn(rules: readonly Rule[]): ReadonlySet<string> {
  return new Set(rules.flatMap((rule) => ('password' in rule ? rule.password : [])))
}

export function keyRuleText({ type, pattern }: RedisKeyRule): string {
  return keyPrefixes[type] + pattern
}

/** Returns the error for a rule. It shows no password, not even one that was put into a selector by mistake. */
export function refusalOfRule(text: string, reason: string): Refusal {
  const shown = text.replace(/((?:^\(?| )[<>#!]).*/s, '$1...')
  return { error: `ERR Error in ACL SETUSER modifier '${shown}': ${reason}` }
}

/** Joins the arguments of a selector in parentheses, which may be spread over several, into one string. */
function withWholeSelectors(args: readonly string[]): readonly string[] {
  const texts: string[] = []
  for (const arg of args) {
    const last = texts.at(-1) ?? ''
    const isOpen = last.startsWith('(') && !last.endsWith(')')
    texts.push(isOpen ? `${texts.pop()} ${arg}` : arg)
  }
  return texts
}

function withoutSynonyms(texts: readonly string[]): readonly string[] {
  return texts.flatMap((text) => synonyms.get(text.toLowerCase()) ?? text)
}

function readRule(text: string): Read<Rule> {
  const word = userWords.find((known) => known === text.toLowerCase())
  if (word !== undefined) return { kind: word }
  const [sign, rest] = [text[0], text.slice(1)]
  if (sign === '(') return rest.endsWith(')') ? readSelector(rest.slice(0, -1)) : 'Unmatched parenthesis'
  if (sign === '>' || sign === '<') {
    const password = utf8Decode(bytesFromLatin1(rest))
    if (password === undefined || password === '') return 'A password must be UTF-8, and not empty'
    return { kind: sign === '>' ? 'addPassword' : 'removePassword', password }
  }
  if (sign === '#' || sign === '!') {
    if (!/^[0-9a-f]{64}$/.test(rest)) return 'A password hash must be 64 lowercase hexadecimal characters'
    return { kind: sign === '#' ? 'addHash' : 'removeHash', hash: rest }
  }
  return readSelectorRule(text)
}

function readSelector(content: string): Read<Rule> {
  const read = withoutSynonyms(content.split(' ')).map(readSelectorRule)
  const rules = read.filter((rule) => typeof rule !== 'string')
  return read.find((rule) => typeof rule === 'string') ?? { kind: 'selector', rules }
}

function readSelectorRule(text: string): Read<SelectorRule> {
  const word = text.toLowerCase()
  if (hasSpace(text)) return 'Syntax error'
  if (word === 'resetkeys' || word === 'resetchannels') return { kind: word }
  if (/^[+-]/.test(word)) return problemOfCommandRule(word) ?? { kind: 'command', text: word }
  const [prefix] = /^(&|~|%[rw]+~)/.exec(word) ?? []
  if (prefix === undefined) return reasons.find(([words]) => words.test(text))?.[1] ?? 'Syntax error'
  const pattern = text.slice(prefix.length)
  if ('error' in Glob.parse(pattern)) return 'The pattern has too many wildcards'
  if (prefix === '&') return { kind: 'channel', pattern }
  const [reads, writes] = [prefix.includes('r'), prefix.includes('w')]
  return { kind: 'key', key: { type: reads === writes ? 'readwrite' : reads ? 'read' : 'write', pattern } }
}

function hasSpace(text: string): boolean {
  return text.includes(' ') || text.includes('\0')
}
