/** The flags that make a node run as several processes. */
import { number } from './flag-readers.ts'
import { type FlagValues, invalid, listOf } from './flags.ts'
import { readWhole } from './go-values.ts'

export const processRoles = ['kafka', 'redis'] as const
export type ProcessRole = (typeof processRoles)[number]

export interface ProcessFlags {
  /** The role processes of each role. With 0, the role stays in the main process. A missing one is chosen as for `auto`. */
  readonly counts: Readonly<Partial<Record<ProcessRole, number>>>
  readonly portStep: number
}

/** The most processes of one role. Each connects to all others of the cluster, and a peer port takes 256 connections. */
export const processCountMax = 8

/** Undefined without `--processes`. Error `flag-invalid`. */
export function processFlagsOf(values: FlagValues): ProcessFlags | undefined {
  const portStep = number(values, 'process-port-step', 1, 60_000)
  const words = listOf(values, 'processes').map((word) => word.toLowerCase())
  if (words.length === 0) return undefined
  if (words.join() === 'auto') return { counts: {}, portStep }
  if (words.join() === 'off') return { counts: { kafka: 0, redis: 0 }, portStep }
  const counts: Partial<Record<ProcessRole, number>> = {}
  for (const word of words) {
    const [, name, text = ''] = /^(\w+)\s*=\s*(.*)$/.exec(word) ?? []
    const role = processRoles.find((known) => known === name)
    const count = readWhole(text)
    if (name === 'etcd' && count === 1) continue
    if (name === 'etcd') throw invalid(values, 'processes', 'etcd keys have exactly one process')
    if (role === undefined)
      throw invalid(
        values,
        'processes',
        `must be auto, off, or counts such as kafka=2,redis=1, not "${word}"`,
      )
    if (count === undefined || count < 0 || count > processCountMax)
      throw invalid(values, 'processes', `${role} needs a number from 0 to ${processCountMax}, not "${text}"`)
    if (role in counts) throw invalid(values, 'processes', `${role} is there twice`)
    counts[role] = count
  }
  return { counts, portStep }
}
