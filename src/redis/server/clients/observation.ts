// Records the commands that run on this node: for INFO, SLOWLOG, LATENCY, MONITOR and ACL LOG.

import {
  afterSteps,
  bytesFromLatin1,
  isSteps,
  latin1FromBytes,
  type Steps,
} from '../../../base/util/index.ts'
import { type CommandStatistics, flagsOf, isAdministrative } from '../../admin-rules/index.ts'
import type { NewDenial } from '../../admin-state/index.ts'
import { isList, isLong, joinedWithNext, ok, type Reply, type ReplySink } from '../../codec/index.ts'
import { systemDatabase } from '../../dataset/index.ts'
import { isError, isReady, type Replies, type Request, type Work } from '../requests/index.ts'
import { type Call, sampledSlowMsMin } from './call.ts'
import type { Client } from './client.ts'
import { describeClient } from './client-line.ts'

export type Context = 'toplevel' | 'multi' | 'lua'

/** Reading the clock costs a tenth of a GET, so only one in this many quick commands, or calls of a script, is timed. */
const callsPerTiming = 16
const untimed = -1
/** ACL LOG copies at most this many bytes of a key or a user name. A slice would keep the whole input in memory. */
const deniedSizeMax = 256

/** A client with the database in which its command runs. */
type Place = Pick<Call, 'client' | 'databaseNumber'>

/** Returns the start time, or `untimed`. Call it right before a command runs, and pass the result to `ended`. */
export function beginning(place: Place, request: Request, context: Context): number {
  return isRecorded(place.client, request)
    ? begin(place, request, context, statisticsOf(place.client, request))
    : untimed
}

function begin(place: Place, request: Request, context: Context, { calls }: CommandStatistics): number {
  const { monitors, settings, options } = place.client.server.admin
  if (monitors.isOn && isMonitored(request)) showToMonitors(place, request.args, context)
  const isSampled = (request.isQuick || context === 'lua') && settings.current.slowMs >= sampledSlowMsMin
  return isSampled && calls % callsPerTiming !== 0 ? untimed : options.time.monotonicMs()
}

/** Runs and records a data command: alone, in a transaction, or called by a script. */
export function runOnData(
  call: Call,
  request: Request,
  context: Context,
  out?: ReplySink,
): Reply | Steps<Reply> {
  const { command } = request
  const isSampled =
    command.kind === 'data' && command.subcommands === undefined && (context === 'lua' || request.isQuick)
  const statistics = isSampled ? call.sampledIn?.statisticsOf(command.lowerName) : undefined
  if (statistics === undefined || statistics.calls % callsPerTiming === 0)
    return runObserved(call, request, context, out)
  const work = call.start(request, out)
  if (!isPlain(work)) return counted(call.client, request, untimed, inVersion(call, request, context, work))
  statistics.add(call.tracksLatency)
  return work
}

function runObserved(
  call: Call,
  request: Request,
  context: Context,
  out: ReplySink | undefined,
): Reply | Steps<Reply> {
  const beganMs = beginning(call, request, context)
  return counted(call.client, request, beganMs, inVersion(call, request, context, call.start(request, out)))
}

/** Returns the reply in the shape of the client's protocol version. A script converts it for the version that it has chosen. */
function inVersion(
  call: Call,
  request: Request,
  context: Context,
  work: Reply | Steps<Reply>,
): Reply | Steps<Reply> {
  const inResp2 = request.command.data?.inResp2
  if (inResp2 === undefined || call.client.version === 3 || context === 'lua') return work
  return afterSteps<Reply, Reply>(work, (reply) => (isList(reply) ? inResp2(reply, request.args) : reply))
}

/** Whether `work` is certainly a finished reply and no error. It recognizes only the usual replies, by their type or identity. */
function isPlain(work: Reply | Steps<Reply>): work is Reply {
  return typeof work !== 'object' || work === joinedWithNext || work === ok || work === null
}

function counted(
  client: Client,
  request: Request,
  beganMs: number,
  work: Reply | Steps<Reply>,
): Reply | Steps<Reply> {
  if (isLong(work)) return countAfter(client, request, beganMs, work)
  count(client, request, beganMs, work)
  return work
}

/** Records a command when its steps end. It is always timed; if it began untimed, the time of its first step is missing. */
function* countAfter(client: Client, request: Request, beganMs: number, steps: Steps<Reply>): Steps<Reply> {
  const sinceMs = beganMs === untimed ? client.server.admin.options.time.monotonicMs() : beganMs
  const reply = yield* steps
  count(client, request, sinceMs, reply)
  return reply
}

/** Returns `work`, and records the command when that is done. The time for which it blocks does not count. */
export function ended(client: Client, request: Request, beganMs: number, work: Work): Work {
  if (isSteps(work)) return endAfter(client, request, beganMs, work)
  if (isReady(work)) count(client, request, beganMs, work[0])
  else countPending(client, request, beganMs, work)
  return work
}

function countPending(
  client: Client,
  request: Request,
  beganMs: number,
  replies: Promise<readonly Reply[]>,
): void {
  // A query works until its reply, whereas a blocked command only waits.
  const isWorking = request.command.isSearch
  if (!isWorking) count(client, request, beganMs, undefined)
  replies.then(
    ([reply]) => (isWorking ? count(client, request, beganMs, reply) : noteFailure(client, request, reply)),
    () => statisticsOf(client, request).failed++,
  )
}

function count(client: Client, request: Request, beganMs: number, reply: Reply | undefined): void {
  if (!isRecorded(client, request)) return
  const statistics = statisticsOf(client, request)
  if (reply !== undefined && isError(reply)) {
    if (reply.error.startsWith('ERR wrong number') && request.problem !== undefined) {
      statistics.rejected++
      return
    }
    noteFailure(client, request, reply)
  }
  if (beganMs !== untimed) statistics.timed(noteDuration(client, request, beganMs))
  statistics.add(client.server.admin.settings.current.tracksLatency)
}

/** Returns how long the command has run, and logs it if that is long. */
function noteDuration(client: Client, request: Request, beganMs: number): number {
  const { admin } = client.server
  const { slowMs, spikeMs } = admin.settings.current
  const nowMs = admin.options.time.monotonicMs()
  const durationMs = nowMs - beganMs
  admin.sample(nowMs)
  // EXEC gets no entry, because the commands of a transaction have their own.
  if (durationMs >= slowMs && request.command.name !== 'EXEC')
    admin.activity.addSlow({
      args: request.args,
      durationMs,
      address: client.link.remote,
      clientName: client.name,
    })
  if (durationMs >= spikeMs)
    admin.activity.addSpike(
      flagsOf(request.fullName).includes('fast') ? 'fast-command' : 'command',
      durationMs,
    )
  return durationMs
}

/** Shows a command to the monitors, unless its client is itself a monitor, or it runs on the system database. */
export function showToMonitors(
  { client, databaseNumber }: Place,
  args: readonly string[],
  context: Context = 'toplevel',
): void {
  const { monitors } = client.server.admin
  if (monitors.isOn && client.status.monitor === undefined && databaseNumber !== systemDatabase)
    monitors.show(databaseNumber, context === 'lua' ? context : client.link.remote, args)
}

/** Runs and records a command where speed does not matter. */
export function observed(client: Client, request: Request, run: () => Work): Work {
  return ended(client, request, beginning(placeOf(client), request, 'toplevel'), run())
}

function placeOf(client: Client): Place {
  return { client, databaseNumber: client.databaseNumber }
}

/** Records a request that may not run. */
export function rejected(client: Client, request: Request, refusal: Reply, context: Context): void {
  if (request.command.kind !== 'unknown') statisticsOf(client, request).rejected++
  if (!isError(refusal) || !refusal.error.startsWith('NOPERM')) return
  const { reason = 'command', object = request.fullName } = client.login.deniedNameIn(request) ?? {}
  deny(client, { reason, context, object, username: client.login.shownUser })
}

function* endAfter(client: Client, request: Request, beganMs: number, steps: Steps<Replies>): Steps<Replies> {
  return ended(client, request, beganMs, yield* steps) as Replies
}

function noteFailure(client: Client, request: Request, reply: Reply | undefined): void {
  if (reply === undefined || !isError(reply)) return
  const { args, command, subcommand } = request
  statisticsOf(client, request).failed++
  // An aborted transaction runs nowhere, so its MULTI and EXEC are shown here.
  if (command.name === 'EXEC' && reply.error.startsWith('EXECABORT'))
    for (const name of ['multi', 'exec']) showToMonitors(placeOf(client), [name])
  if (subcommand !== undefined && reply.error.startsWith('NOPERM'))
    deny(client, {
      reason: 'command',
      context: 'toplevel',
      object: subcommand.name,
      username: client.login.shownUser,
    })
  if (!reply.error.startsWith('WRONGPASS') || command.kind !== 'session') return
  const at = args.findIndex((arg) => /^auth$/i.test(arg))
  const username = args.length > at + 2 ? (args[at + 1] ?? '') : 'default'
  deny(client, { reason: 'auth', context: 'toplevel', object: command.name, username })
}

function deny(client: Client, denial: Omit<NewDenial, 'clientInfo'>): void {
  const [object = '', username = ''] = [denial.object, denial.username].map((text) =>
    latin1FromBytes(bytesFromLatin1(text.slice(0, deniedSizeMax))),
  )
  client.server.admin.activity.addDenial({
    ...denial,
    object,
    username,
    clientInfo: describeClient(client).trimEnd(),
  })
}

/**
 * Whether MONITOR shows the request. As in Redis, it omits administrative commands.
 * MULTI and EXEC are shown by the transaction, where it runs.
 */
function isMonitored(request: Request): boolean {
  const name = request.fullName
  return request.problem === undefined && !isAdministrative(name) && !/^(multi|exec|discard)$/.test(name)
}

/** Whether the request counts in the statistics. Unknown commands and the nodes' own requests on the system database do not. */
function isRecorded({ databaseNumber }: Client, { command }: Request): boolean {
  return command.kind !== 'unknown' && databaseNumber !== systemDatabase
}

function statisticsOf({ server }: Client, request: Request): CommandStatistics {
  return server.admin.activity.statisticsOf(request.fullName)
}
