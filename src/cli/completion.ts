import { QuorateError } from '../base/util/index.ts'

/** The completions after the first word of a command. */
interface Command {
  /** Subcommands, such as `create` for `topic`. */
  readonly words: readonly string[]
  /** The flags of the command, with their dashes. */
  readonly flags: readonly string[]
}

/**
 * Returns a script that lets a shell complete commands and flags. It reads them from `helpTexts`, whose key is the first word of
 * a command, or '' for the server. Error: `flag-invalid` for another shell.
 */
export function completionScript(shell: string | undefined, helpTexts: ReadonlyMap<string, string>): string {
  const commands = new Map([...helpTexts].map(([first, help]) => [first, commandOf(first, help)] as const))
  if (shell === 'bash') return bashScript(commands)
  // zsh can run functions that complete words in bash.
  if (shell === 'zsh') return `autoload -U +X bashcompinit && bashcompinit\n${bashScript(commands)}`
  if (shell === 'fish') return fishScript(commands)
  throw new QuorateError('flag-invalid', 'name a shell: quorate completion bash, zsh or fish')
}

function commandOf(first: string, help: string): Command {
  const usage =
    first === '' ? [] : [...help.matchAll(new RegExp(`^ {2}quorate ${first} ([a-z][a-z-]*)`, 'gm'))]
  const flags = help.matchAll(/(?<![\w-])--[a-z][a-z-]*/g)
  return {
    words: unique(usage.map(([, word = '']) => word)),
    flags: unique([...flags].map(([flag]) => flag)),
  }
}

const unique = (texts: readonly string[]): readonly string[] => [...new Set(texts)]

function bashScript(commands: ReadonlyMap<string, Command>): string {
  const cases = [...commands].map(
    ([first, { words, flags }]) => `    '${first}') words='${words.join(' ')}' flags='${flags.join(' ')}' ;;`,
  )
  return `_quorate() {
  local word=\${COMP_WORDS[COMP_CWORD]} first=\${COMP_WORDS[1]} words= flags=
  [ "$COMP_CWORD" -gt 1 ] || first=
  case $first in
${cases.join('\n')}
  esac
  [ -n "$first" ] || words='${[...commands.keys()].join(' ').trim()}'
  [ "$COMP_CWORD" -le 2 ] || words=
  case $word in -*) words=$flags ;; esac
  COMPREPLY=($(compgen -W "$words" -- "$word"))
}
complete -o default -F _quorate quorate
`
}

function fishScript(commands: ReadonlyMap<string, Command>): string {
  const names = [...commands.keys()].join(' ').trim()
  const lines = [`complete -c quorate -n __fish_use_subcommand -f -a '${names}'`]
  for (const [first, { words, flags }] of commands) {
    const isSeen = first === '' ? '__fish_use_subcommand' : `__fish_seen_subcommand_from ${first}`
    const rest = words.join(' ')
    if (rest !== '') {
      const isFirst = `${isSeen}; and not __fish_seen_subcommand_from ${rest}`
      lines.push(`complete -c quorate -n '${isFirst}' -f -a '${rest}'`)
    }
    for (const flag of flags) lines.push(`complete -c quorate -n '${isSeen}' -l ${flag.slice(2)}`)
  }
  return `${lines.join('\n')}\n`
}
