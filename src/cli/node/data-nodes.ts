import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { QuorateError } from '../../base/util/index.ts'
import { type FlagName, parseFlags } from '../../server/main/index.ts'

interface DataNode {
  readonly name: string
  /** The number in its name, from 1 on. */
  readonly number: number
}

/** The data nodes of `quorate cluster`. */
export type DataNodes = readonly DataNode[]

const countMax = 32
/** Data node N has ten ports from `portFirst + 10 * N` on, in the order of `listeners`. */
const portFirst = 23_000
const listeners: readonly (readonly [FlagName, string])[] = [
  ['listen-client-urls', 'http'],
  ['listen-peer-urls', 'http'],
  ['listen-kafka-urls', 'kafka'],
  ['listen-redis-urls', 'redis'],
  ['listen-redis-cluster-urls', 'redis'],
]

/**
 * Takes `--data-nodes` out of the arguments. The nodes that have data in the directory always run, because they may hold the only
 * replicas of a group. Error `flag-invalid`.
 */
export function readDataNodes(
  clusterArgs: readonly string[],
  variables: Readonly<Record<string, string | undefined>>,
): { readonly args: readonly string[]; readonly dataNodes: DataNodes } {
  const args: string[] = []
  let text: string | undefined
  for (let i = 0; i < clusterArgs.length; i++) {
    const arg = clusterArgs[i] ?? ''
    const [isFlag, value] = /^--?data-nodes(?:=(.*))?$/.exec(arg) ?? []
    if (isFlag === undefined) args.push(arg)
    else text = value ?? clusterArgs[++i] ?? ''
  }
  if (text !== undefined && !(/^\d+$/.test(text) && Number(text) <= countMax))
    throw new QuorateError(
      'flag-invalid',
      `--data-nodes: must be a whole number from 0 to ${countMax}, not "${text}"`,
    )
  const directory = parseFlags(args, variables)['data-dir']
  const all = Array.from({ length: countMax }, (_, i) => ({ name: `d${i + 1}`, number: i + 1 }))
  const known = all.filter(({ name }) => existsSync(join(directory, name, 'identity')))
  const addedCount = Number(text ?? known.length) - known.length
  if (addedCount < 0) {
    const found = `${directory} has the data nodes ${known.map(({ name }) => name).join(', ')}`
    const advice = 'To run fewer, drain and remove one with "quorate members", and delete its folder'
    throw new QuorateError('flag-invalid', `--data-nodes: ${found}. ${advice}`)
  }
  const added = all.filter((node) => !known.includes(node)).slice(0, addedCount)
  return { args, dataNodes: all.filter((node) => known.includes(node) || added.includes(node)) }
}

/** Returns the default URL of a data node's listener, or '' if it has none. */
export function dataNodeUrl({ number }: DataNode, flag: FlagName): string {
  const at = listeners.findIndex(([name]) => name === flag)
  return at < 0 ? '' : `${listeners[at]?.[1]}://127.0.0.1:${portFirst + 10 * number + at}`
}
