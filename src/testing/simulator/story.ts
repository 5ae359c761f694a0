/**
 * Writes the story of a run that broke a promise: the faults, the reactions of the cluster, and the calls and watch messages
 * that matter, in order of time. The broken promise comes last. The text has the format of a case file: faults and calls are
 * commands, and below each one stands what happened until the next.
 *
 * The facts of a violation name the calls, revisions, keys and leases that matter, in words such as "call 7", "revision 12",
 * "k3" and "lease 4". The story contains everything that is named. Of other calls on the same keys, faults and elections, it
 * contains the last ones before the promise was broken.
 */
import {
  describeEvent,
  describeRequest,
  describeResult,
  isInSpan,
  type KeySpan,
  type ModelRequest,
  type RecordedCall,
  type Violation,
} from './checkers/index.ts'
import type { Journal, Told } from './cluster/index.ts'
import type { SimulationResult } from './run-result.ts'

/** Upper limits for the items of each kind. */
const happeningsMax = 40
const callsMax = 16
const toldMax = 12
const eventsMax = 4
const violationsMax = 5
/** Longer lines are cut. */
const lineLengthMax = 200
const factsLengthMax = 400

interface Line {
  readonly at: number
  readonly isCommand: boolean
  readonly text: string
}

/** The calls, revisions, keys and leases that a violation names. */
interface Mentions {
  readonly calls: ReadonlySet<number>
  readonly revisions: ReadonlySet<number>
  readonly keys: ReadonlySet<string>
  readonly leases: ReadonlySet<bigint>
}

/** Returns the story, about 200 lines at most. `title` describes the run in one sentence. */
export function tellStory(title: string, result: SimulationResult, journal: Journal): string {
  const about = mentionsOf(result.violations[0])
  const breach = momentOf(about, journal, result.virtualMs)
  const notes: string[] = []
  const lastOnes = <T>(what: string, list: readonly T[], atOf: (item: T) => number, max: number): T[] => {
    const before = list.filter((item) => atOf(item) <= breach)
    if (before.length > max) notes.push(`# ${before.length - max} earlier ${what} are left out.`)
    return before.slice(-max)
  }
  const calls = split(
    journal.calls,
    (call) => namesCall(about, call),
    (call) => touches(about, call.request),
  )
  const told = split(
    journal.told,
    (one) => namesMessage(about, one),
    (one) => isOnKeys(about, one),
  )
  const happenings = lastOnes('events of the cluster', journal.happenings, ({ at }) => at, happeningsMax)
  const lines: Line[] = [
    ...happenings.map(({ at, isFault, text }) => ({ at, isCommand: isFault, text })),
    ...linesOfLeases(about, journal, breach),
    ...calls.named.slice(0, callsMax).flatMap(linesOfCall),
    ...lastOnes('calls on these keys', calls.others, ({ calledAt }) => calledAt, callsMax).flatMap(
      linesOfCall,
    ),
    ...told.named.slice(0, toldMax).map((one) => lineOfMessage(about, one)),
    ...lastOnes('messages on these keys', told.others, ({ at }) => at, toldMax).map((one) =>
      lineOfMessage(about, one),
    ),
  ]
  // The sort is stable: events of the same moment stay in the order in which they were recorded.
  lines.sort((left, right) => left.at - right.at)
  return [`# ${title}`, ...notes, '', ...blocksOf(lines), ...checkBlock(result.violations)].join('\n')
}

/** Formats each command with the lines that follow it. */
function blocksOf(lines: readonly Line[]): string[] {
  const text: string[] = []
  for (const [i, line] of lines.entries()) {
    if (line.isCommand && i > 0) text.push('')
    if (!line.isCommand && i === 0) text.push('start', '----')
    text.push(cut(`${line.at.toFixed(2)} ${line.text}`, lineLengthMax))
    if (line.isCommand) text.push('----')
  }
  return [...text, '']
}

/** Formats each violation in one line. Equal ones appear once: a server that cannot start reports the same at each attempt. */
function checkBlock(violations: readonly Violation[]): string[] {
  const texts = violations.map(({ promise, facts }) => {
    const [firstLine = ''] = facts.split('\n')
    return cut(`broken: ${promise}: ${firstLine}`, factsLengthMax)
  })
  const different = [...new Set(texts)]
  const rest = different.length - violationsMax
  const shown = different.slice(0, violationsMax)
  return ['check', '----', ...shown, ...(rest > 0 ? [`and ${rest} more`] : []), '']
}

/** Shortens a line. The padding of large values becomes its length. */
function cut(line: string, lengthMax: number): string {
  const short = line.replace(/x{20,}/g, (run) => `+${run.length}`)
  return short.length <= lengthMax ? short : `${short.slice(0, lengthMax)}...`
}

function linesOfCall(call: RecordedCall): Line[] {
  const name = `${call.client}.${call.id}`
  const kind = call.isSerializable ? ' serializable' : ''
  const at = call.atRevision === 0 ? '' : ` revision=${call.atRevision}`
  const asked = `${name} to ${call.server}: ${describeRequest(call.request)}${kind}${at}`
  const { outcome, calledAt } = call
  const answer =
    outcome.kind === 'answered'
      ? { at: outcome.returnedAt, text: `revision ${outcome.revision}: ${describeResult(outcome.result)}` }
      : { at: calledAt, text: outcome.kind }
  return [
    { at: calledAt, isCommand: true, text: asked },
    { at: answer.at, isCommand: false, text: `${name} < ${answer.text}` },
  ]
}

function linesOfLeases({ leases }: Mentions, journal: Journal, breach: number): Line[] {
  return journal.leases
    .filter(({ id }) => leases.has(id))
    .flatMap(({ id, ttlMs, extendedAt, revokedAt }) => [
      ...extendedAt.map((at, i) => {
        const verb = i === 0 ? `grant lease ${id} ttl=${ttlMs / 1000}` : `renew lease ${id}`
        return { at, isCommand: true, text: `${verb} (answered)` }
      }),
      ...(revokedAt === undefined ? [] : [{ at: revokedAt, isCommand: true, text: `revoke lease ${id}` }]),
    ])
    .filter(({ at }) => at <= breach)
    .slice(-callsMax)
}

function lineOfMessage(about: Mentions, { at, watch, message }: Told): Line {
  return { at, isCommand: false, text: `${watch} < ${textOfMessage(about, message)}` }
}

function textOfMessage(about: Mentions, message: Told['message']): string {
  switch (message.kind) {
    case 'created':
      return `created at ${message.revision}`
    case 'progress':
      return `progress at ${message.revision}`
    case 'compacted':
      return `compacted at ${message.compactRevision}`
    case 'ended':
      return `ended: ${message.reason}`
    case 'events': {
      const wanted = message.events.filter(({ event, revision }) => {
        return about.revisions.has(revision) || (about.revisions.size === 0 && about.keys.has(keyOf(event)))
      })
      const shown = (wanted.length > 0 ? wanted : message.events).slice(0, eventsMax)
      const texts = shown.map(({ event, revision }) =>
        event.kind === 'put' ? describeEvent(event) : `${describeEvent(event)} m${revision}`,
      )
      const left = message.events.length - shown.length
      if (left > 0) texts.push(`and ${left} more`)
      return `at ${message.revision}: ${texts.join(', ')}${message.fragment ? ' (fragment)' : ''}`
    }
  }
}

// ---- the subject of a violation ----------------------------------------------------------------------------------

function mentionsOf(violation: Violation | undefined): Mentions {
  const facts = violation?.facts ?? ''
  const numbers = (pattern: RegExp): string[] => [...facts.matchAll(pattern)].map(([, number = '']) => number)
  const leases = numbers(/\blease (\d+)/g)
  return {
    calls: new Set(numbers(/\bcall (\d+)/g).map(Number)),
    revisions: new Set(numbers(/\brevisions? (\d+)/g).map(Number)),
    // The load names keys after their lease: a4.0 belongs to lease 4.
    keys: new Set([
      ...numbers(/\b(k\d+|a\d+\.\d+|healed)\b/g),
      ...leases.flatMap((id) => [`a${id}.0`, `a${id}.1`]),
    ]),
    leases: new Set(leases.map(BigInt)),
  }
}

function split<T>(
  list: readonly T[],
  isNamed: (item: T) => boolean,
  isRelated: (item: T) => boolean,
): { named: T[]; others: T[] } {
  return {
    named: list.filter(isNamed),
    others: list.filter((item) => !isNamed(item) && isRelated(item)),
  }
}

function namesCall({ calls, revisions }: Mentions, { id, outcome }: RecordedCall): boolean {
  return calls.has(id) || (outcome.kind === 'answered' && revisions.has(outcome.revision))
}

function touches({ keys }: Mentions, request: ModelRequest): boolean {
  return spansOf(request).some((span) => [...keys].some((key) => isInSpan(key, span)))
}

function spansOf(request: ModelRequest): KeySpan[] {
  if (request.kind === 'transaction') return [...request.success, ...request.failure].flatMap(spansOf)
  if (request.kind === 'put') return [{ key: request.key, end: '' }]
  return [request]
}

function namesMessage({ revisions }: Mentions, { message }: Told): boolean {
  switch (message.kind) {
    case 'events':
      return message.events.some(({ revision }) => revisions.has(revision))
    case 'progress':
      return revisions.has(message.revision)
    case 'compacted':
      return revisions.has(message.compactRevision)
    default:
      return false
  }
}

function isOnKeys({ keys }: Mentions, { message }: Told): boolean {
  return message.kind === 'events' && message.events.some(({ event }) => keys.has(keyOf(event)))
}

function keyOf(event: { kind: 'put'; pair: { key: string } } | { kind: 'delete'; key: string }): string {
  return event.kind === 'put' ? event.pair.key : event.key
}

/**
 * Returns when the promise was broken. If no check during the run saw it, this is the end of the last call that the facts name,
 * or the first message with the last revision that they name, or the end of the run.
 */
function momentOf(about: Mentions, journal: Journal, end: number): number {
  if (journal.brokenAt !== undefined) return journal.brokenAt
  const ends = journal.calls
    .filter(({ id }) => about.calls.has(id))
    .map(({ outcome, calledAt }) => (outcome.kind === 'answered' ? outcome.returnedAt : calledAt))
  if (ends.length > 0) return Math.max(...ends)
  const firstTold = [...about.revisions].flatMap((revision) => {
    const first = journal.told.find((one) => namesMessage({ ...about, revisions: new Set([revision]) }, one))
    return first === undefined ? [] : [first.at]
  })
  return firstTold.length > 0 ? Math.max(...firstTold) : end
}
