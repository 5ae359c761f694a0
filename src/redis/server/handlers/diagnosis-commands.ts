// SLOWLOG, LATENCY and MONITOR.

import type { CommandStatistics, Spikes } from '../../admin-rules/index.ts'
import type { Monitor, Strings } from '../../admin-state/index.ts'
import type { Reply } from '../../codec/index.ts'
import { parseIndex } from '../../commands/index.ts'
import type { Client } from '../clients/index.ts'
import { ok, type Replies, syntaxError, type Work } from '../requests/index.ts'
import { withAllStatistics } from './command-statistics.ts'
import { everywhere, type NodeRequest, sumOf } from './everywhere.ts'
import type { Subcommands } from './subcommands.ts'

/** An entry as in the reply of SLOWLOG GET, but with the time in milliseconds. */
type SlowEntry = readonly [id: number, endedMs: number, microseconds: number, ...rest: readonly Reply[]]

const graphHeight = 4

const readSlowLog: NodeRequest = {
  name: 'slow-log',
  run: ({ admin }, [count]) =>
    admin.activity.slowLog.entries.slice(0, Number(count)).map((entry) => {
      const { id, endedMs, durationMs, args, address, clientName } = entry
      return JSON.stringify([
        admin.uniqueId(id),
        endedMs,
        Math.round(durationMs * 1_000),
        args,
        address,
        clientName,
      ])
    }),
}

const countSlowLog: NodeRequest = {
  name: 'count-slow-log',
  run: ({ admin }) => [`${admin.activity.slowLog.entries.length}`],
}

const resetSlowLog: NodeRequest = {
  name: 'reset-slow-log',
  run: ({ admin }) => {
    admin.activity.slowLog.clear()
    return []
  },
}

const collectCommands: NodeRequest = {
  name: 'monitor',
  run: ({ admin }, [node = '']) => admin.monitors.collect(node),
}

export const diagnosisRequests: readonly NodeRequest[] = [
  readSlowLog,
  countSlowLog,
  resetSlowLog,
  collectCommands,
]

export const slowLogSubcommands: Subcommands = {
  GET: getSlowLog,
  LEN: (client) => {
    const { slowLogSizeMax } = client.server.admin.settings.current
    return everywhere(client, countSlowLog, [], (counts) => Math.min(sumOf(counts), slowLogSizeMax))
  },
  RESET: (client) => everywhere(client, resetSlowLog, [], () => ok),
}

export const latencySubcommands: Subcommands = {
  LATEST: (client) => [
    [...spikesOf(client)].map(([event, { history, longestMs }]) => {
      const { second = 0, durationMs = 0 } = history.at(-1) ?? {}
      return [event, second, durationMs, longestMs]
    }),
  ],
  HISTORY: (client, [event = '']) => [
    (spikesOf(client).get(event)?.history ?? []).map(({ second, durationMs }) => [second, durationMs]),
  ],
  RESET: (client, events) => {
    const spikes = spikesOf(client)
    return [
      (events.length === 0 ? [...spikes.keys()] : events).filter((event) => spikes.delete(event)).length,
    ]
  },
  GRAPH: (client, [event = '']) => [graphOf(event, spikesOf(client).get(event))],
  DOCTOR: (client) => [{ verbatim: reportOf(client) }],
  HISTOGRAM: (client, names) => withAllStatistics(client, (commands) => histogramsOf(commands, names)),
}

/** MONITOR. It ends with the connection, with RESET, or when the user loses the permission. */
export function monitor(client: Client): Replies {
  const { server, login, link, mode, status } = client
  const { monitors } = server.admin
  const begin = (): readonly Reply[] => {
    if (status.monitor !== undefined || client.gone.aborted) return [ok]
    const added: Monitor = {
      isClusterWide: mode.isClusterWide,
      show: (line) => {
        if (!login.mayAdminister('monitor')) link.close()
        else link.push({ status: line })
      },
    }
    status.monitor = added
    monitors.add(added)
    return [ok]
  }
  // The result is always a promise, because a pending reply is sent at once when it settles. So no line can overtake the OK.
  return (mode.isClusterWide ? monitors.prepare() : Promise.resolve()).then(begin)
}

export function stopMonitor({ server, status }: Client): void {
  if (status.monitor !== undefined) server.admin.monitors.remove(status.monitor)
  status.monitor = undefined
}

function getSlowLog(client: Client, [text = '10', ...rest]: readonly string[]): Work {
  const wanted = parseIndex(text)
  if (rest.length > 0) return [syntaxError]
  if (wanted === undefined || wanted < -1)
    return [{ error: 'ERR count should be greater than or equal to -1' }]
  const { slowLogSizeMax } = client.server.admin.settings.current
  const count = wanted < 0 ? slowLogSizeMax : Math.min(wanted, slowLogSizeMax)
  const merge = (responses: readonly Strings[]): Reply =>
    responses
      .flatMap((entries) => entries.map((json): SlowEntry => JSON.parse(json)))
      .sort((one, other) => other[1] - one[1])
      .slice(0, count)
      .map(([id, endedMs, ...fields]) => [id, Math.floor(endedMs / 1_000), ...fields])
  return everywhere(client, readSlowLog, [`${count}`], merge)
}

function spikesOf({ server }: Client): Map<string, Spikes> {
  return server.admin.activity.spikes
}

function graphOf(event: string, spikes: Spikes | undefined): Reply {
  if (spikes === undefined) return { error: `ERR No samples available for event '${event.slice(0, 128)}'` }
  const durations = spikes.history.map(({ durationMs }) => durationMs)
  const [high, low] = [Math.max(...durations), Math.min(...durations)]
  const rows = Array.from({ length: graphHeight }, (_, row) =>
    durations.map((ms) => (ms * graphHeight > high * (graphHeight - row - 1) ? '#' : ' ')).join(''),
  )
  const head = `${event} - high ${high} ms, low ${low} ms (all time high ${spikes.longestMs} ms)`
  return { verbatim: `${[head, '-'.repeat(head.length), ...rows].join('\n')}\n` }
}

function reportOf(client: Client): string {
  const lines = [...spikesOf(client)].map(
    ([event, { history, longestMs }]) =>
      `${event}: ${history.length} latency spikes, the longest of ${longestMs} ms.\n`,
  )
  if (lines.length > 0) return `${lines.join('')}SLOWLOG GET shows the slow commands.\n`
  return Number.isFinite(client.server.admin.settings.current.spikeMs)
    ? 'This node has seen no latency spike.\n'
    : 'Latency monitoring is disabled. CONFIG SET latency-monitor-threshold MILLISECONDS enables it.\n'
}

/** The name of a command also selects its subcommands. */
function histogramsOf(commands: ReadonlyMap<string, CommandStatistics>, names: readonly string[]): Reply {
  const wanted = new Set(names.map((name) => name.slice(0, 64).toLowerCase()))
  const isWanted = (name: string): boolean =>
    names.length === 0 || wanted.has(name) || wanted.has(name.split('|')[0] ?? '')
  return {
    map: [...commands]
      .filter(([name, { trackedCount }]) => trackedCount > 0 && isWanted(name))
      .flatMap(([name, statistics]) => [
        name,
        { map: ['calls', statistics.trackedCount, 'histogram_usec', { map: statistics.cumulative() }] },
      ]),
  }
}
