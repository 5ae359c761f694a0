import type { RedisKeyRule, RedisSelector } from '../../cluster/auth/index.ts'
import { Glob } from '../commands/index.ts'
import { literalPrefixOf } from './key-patterns.ts'
import { argumentSizeMax } from './rules.ts'

/** `ordinary`: only `+@all` allows the command, so what needs the role root still does. */
type Grant = 'none' | 'ordinary' | 'full'

/** What a request does with a key or channel. */
export interface NameUse {
  readonly of: 'keys' | 'channels'
  readonly name: string
  /** It concerns every name that matches. */
  readonly isPattern: boolean
  /** `any`: it only asks for the type, size or presence. Rules for channels make no difference. */
  readonly type: RedisKeyRule['type'] | 'any'
}

interface NameRule extends RedisKeyRule {
  readonly glob: Glob
  /** It matches all names with this prefix. */
  readonly prefix: string | undefined
}

/** The checks of one selector. */
export class Selector {
  readonly #commands: readonly string[]
  readonly #categoriesOf: (name: string) => readonly string[]
  /** The position of each command rule, by its subject. */
  readonly #positions: ReadonlyMap<string, number>
  /** The position of the rule that decides, for the commands that were asked for. -1 for none. */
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

  /** `name` is that of an existing command or subcommand, such as `get` or `client|list`. */
  grantOf(name: string, firstArgument = ''): Grant {
    const at = this.#deciding.get(name) ?? this.#decide(name)
    const rule = this.#commands[at]
    if (rule?.startsWith('+')) return rule === '+@all' ? 'ordinary' : 'full'
    const subject = `${name}|${firstArgument.slice(0, argumentSizeMax).toLowerCase()}`
    const later = this.#positions.get(subject) ?? -1
    return later > at && this.#commands[later]?.startsWith('+') ? 'full' : 'none'
  }

  /** As in Redis, a single pattern must allow all of it. */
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

/** Whether the rule surely matches each name that the pattern does. An empty one stands for a missing option, and so for all. */
function includes(rule: NameRule, pattern: string): boolean {
  return (
    (pattern !== '' && rule.pattern === pattern) ||
    (rule.prefix !== undefined && pattern.startsWith(rule.prefix))
  )
}
