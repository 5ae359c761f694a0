import type { RedisKeyRule, RedisSelector } from '../../cluster/auth/index.ts'
import { Glob } from '../commands/index.ts'
import { literalPrefixOf } from './key-patterns.ts'
import { argumentSizeMax } from './rules.ts'

/** How a selector allows a command. `ordinary`: only through `+@all`, so a command that needs the role root still needs it. */
type Grant = 'none' | 'ordinary' | 'full'

/** What a request does with a key or channel. */
export interface NameUse {
  readonly of: 'keys' | 'channels'
  readonly name: string
  /** Whether `name` is a pattern, so that the request concerns every name that matches. */
  readonly isPattern: boolean
  /** The access that is needed. `any`: the request reads only the type, size or presence. Rules for channels allow every type. */
  readonly type: RedisKeyRule['type'] | 'any'
}

interface NameRule extends RedisKeyRule {
  readonly glob: Glob
  /** Set if the pattern is a literal prefix followed by `*`: that prefix. */
  readonly prefix: string | undefined
}

/** The checks of one selector. */
export class Selector {
  readonly #commands: readonly string[]
  readonly #categoriesOf: (name: string) => readonly string[]
  /** The position of each command rule, by its subject. */
  readonly #positions: ReadonlyMap<string, number>
  /** A cache: for each command that was checked, the position of the last rule that applies to it, or -1. */
  readonly #deciding = new Map<string, number>()
  readonly #names: Readonly<Record<NameUse['of'], readonly NameRule[]>>

  constructor(
    { commands, keys, channels }: RedisSelector,
    categoriesOf: (name: string) => readonly string[],
  ) {
    this.#commands = commands
    this.#categoriesOf = categoriesOf
    this.#positions = new Map(commands.map((rule, at) => [rule.slice(1), at]))
    this.#names = {
      keys: keys.flatMap(compile),
      channels: channels.flatMap((pattern) => compile({ type: 'readwrite', pattern })),
    }
  }

  /**
   * Returns how the rules allow a command. `name` is that of an existing command or subcommand, such as `get` or `client|list`.
   */
  grantOf(name: string, firstArgument = ''): Grant {
    const at = this.#deciding.get(name) ?? this.#decide(name)
    const rule = this.#commands[at]
    if (rule?.startsWith('+')) return rule === '+@all' ? 'ordinary' : 'full'
    const subject = `${name}|${firstArgument.slice(0, argumentSizeMax).toLowerCase()}`
    const later = this.#positions.get(subject) ?? -1
    return later > at && this.#commands[later]?.startsWith('+') ? 'full' : 'none'
  }

  /**
   * Whether the selector allows this use of a name. As in Redis, a single rule must allow all of it, such as reading and writing.
   */
  allows({ of, name, isPattern, type }: NameUse): boolean {
    for (const rule of this.#names[of]) {
      const hasType = type === 'any' || type === rule.type || rule.type === 'readwrite'
      if (hasType && (isPattern ? includes(rule, name) : rule.glob.matches(name))) return true
    }
    return false
  }

  #decide(name: string): number {
    const [command = ''] = name.split('|')
    const subjects = [name, command, '@all', ...this.#categoriesOf(name).map((category) => `@${category}`)]
    const at = Math.max(...subjects.map((subject) => this.#positions.get(subject) ?? -1))
    this.#deciding.set(name, at)
    return at
  }
}

function compile(rule: RedisKeyRule): readonly NameRule[] {
  const glob = Glob.parse(rule.pattern)
  const prefix = literalPrefixOf(rule.pattern)
  return 'error' in glob
    ? []
    : [{ ...rule, glob, prefix: rule.pattern === `${prefix}*` ? prefix : undefined }]
}

/** Whether the rule surely matches each name that the pattern does. An empty pattern means a missing option, and so all names. */
function includes(rule: NameRule, pattern: string): boolean {
  return (
    (pattern !== '' && rule.pattern === pattern) ||
    (rule.prefix !== undefined && pattern.startsWith(rule.prefix))
  )
}
