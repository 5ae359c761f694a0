import { findCommand, keysOf } from './execute.ts'
import { keysOfSearch } from './geo-requests.ts'
import { readSortOptions } from './sort-commands.ts'
import { readStreamsRequest } from './stream-requests.ts'

/** Commands with a `numkeys` argument, and its position. */
const countPositions: ReadonlyMap<string, number> = new Map([
  ...['SINTERCARD', 'ZINTERCARD', 'ZUNION', 'ZINTER', 'ZDIFF', 'LMPOP', 'ZMPOP'].map(
    (name) => [name, 1] as const,
  ),
  ...[
    'ZUNIONSTORE',
    'ZINTERSTORE',
    'ZDIFFSTORE',
    'EVAL',
    'EVALSHA',
    'EVAL_RO',
    'EVALSHA_RO',
    'FCALL',
    'FCALL_RO',
  ].map((name) => [name, 2] as const),
])

/**
 * The keys of a request, including those that a script declares. Undefined: it names none, can touch any key, or is unknown here.
 */
export function requestKeys(args: readonly string[]): readonly string[] | undefined {
  const name = (args[0] ?? '').toUpperCase()
  if (name === 'XREAD' || name === 'XREADGROUP') {
    const request = readStreamsRequest(args)
    return 'error' in request ? undefined : request.streams.map(({ key }) => key)
  }
  if (name.startsWith('SORT')) {
    const options = readSortOptions(args.slice(2), true)
    if ('error' in options || options.by?.includes('*') || options.shown.some((one) => one.includes('*'))) {
      return undefined
    }
    return [args[1] ?? '', ...(options.target === undefined ? [] : [options.target])]
  }
  const search = keysOfSearch(name, args)
  if (search !== undefined) return search
  const position = countPositions.get(name)
  if (position === undefined) {
    const command = findCommand(name)
    // The destination may have any type, so `keys` of the command leaves it out.
    if (/^S(UNION|INTER|DIFF)STORE$/.test(name)) return args.slice(1)
    return command?.keys && keysOf(command, args)
  }
  const end = position + 1 + Number(args[position])
  if (!Number.isInteger(end) || end <= position + 1 || end > args.length) return undefined
  const target = name.endsWith('STORE') ? args.slice(1, 2) : []
  return [...target, ...args.slice(position + 1, end)]
}
