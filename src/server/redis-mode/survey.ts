/** What follows from a survey of the nodes: the first record of a cluster, and whether a conversion may begin. */
import type { ModeResponse } from './messages.ts'
import type { ModeRecord } from './record.ts'

export interface SurveyedNode {
  readonly name: string
  readonly isVoter: boolean
  /** The response, or a text that says why there is none and completes "member n1 ...". */
  readonly response: ModeResponse | string
}

interface Decision {
  readonly record: ModeRecord
  /** For the log. */
  readonly cause: string
}

type Responder = ModeResponse & Omit<SurveyedNode, 'response'>

const mebibyte = 1024 * 1024

/**
 * The record that replaces `record`, which has no mode and no attempt. Undefined: it stays as it is.
 *
 * A cluster is new if none of its nodes has served the always-writable database. A node that serves it makes all others open
 * their replicas. So a majority of the first voters that have never done so can speak for the absent nodes.
 */
export function decisionOf(
  record: ModeRecord | undefined,
  survey: readonly SurveyedNode[],
): Decision | undefined {
  const responders = respondersOf(survey)
  const [choice] = choicesOf(responders)
  if (choice !== undefined) return { record: { mode: 'always-writable' }, cause: choice }
  if (record !== undefined) return undefined
  const used = responders.find(({ isUnused }) => isUnused !== true)
  if (used !== undefined) return { record: {}, cause: `member ${used.name} may have always-writable data` }
  const witnesses = responders.filter(({ isVoter, hasJoined }) => isVoter && hasJoined !== true)
  const isMajority = 2 * witnesses.length > survey.filter(({ isVoter }) => isVoter).length
  return isMajority || responders.length === survey.length
    ? { record: { mode: 'consistent' }, cause: 'the cluster is new' }
    : undefined
}

/** Why no attempt may begin, if there is a reason. */
export function obstacleOf({ mode }: ModeRecord, survey: readonly SurveyedNode[]): string | undefined {
  const responders = respondersOf(survey)
  const isOrdered = responders.some(({ flag }) => flag === 'consistent')
  const about = (isMeant: (node: Responder) => boolean, text: string): string[] =>
    responders.filter(isMeant).map(({ name }) => `member ${name} ${text}`)
  const obstacles = [
    ...failuresOf(survey),
    ...choicesOf(responders),
    ...about(({ dataBytes }) => dataBytes === undefined && !isOrdered, 'runs an older release'),
    ...about(({ isLoading }) => isLoading === true, 'is new and still copies the data'),
    ...shortagesOf(responders),
  ]
  if (obstacles.length > 0) return obstacles.join('; ')
  return mode === 'always-writable' && !isOrdered ? 'no member runs with --redis-mode consistent' : undefined
}

/** Why a round has failed, if it has. A node that has restarted with the other flag ends the attempt. */
export function roundFailureOf(round: readonly SurveyedNode[]): string | undefined {
  const failures = [...failuresOf(round), ...choicesOf(respondersOf(round))]
  return failures.length === 0 ? undefined : failures.join('; ')
}

function respondersOf(survey: readonly SurveyedNode[]): Responder[] {
  return survey.flatMap(({ response, ...node }) =>
    typeof response === 'string' ? [] : [{ ...response, ...node }],
  )
}

function failuresOf(survey: readonly SurveyedNode[]): string[] {
  return survey.flatMap(({ name, response }) =>
    typeof response === 'string' ? [`member ${name} ${response}`] : [],
  )
}

/** Returns why nodes keep the always-writable mode. `--redis-mode consistent` on one node overrides all but the opposite flag. */
function choicesOf(responders: readonly Responder[]): string[] {
  const isOrdered = responders.some(({ flag }) => flag === 'consistent')
  return responders.flatMap(({ name, flag, choice }) => {
    if (flag === 'always-writable') return [`member ${name} runs with --redis-mode always-writable`]
    return choice === undefined || isOrdered ? [] : [`member ${name} ${choice}`]
  })
}

/** Names the nodes without room for a copy of the largest replica. Sharded data is larger; then the copy finds the shortage. */
function shortagesOf(responders: readonly Responder[]): string[] {
  const neededBytes = Math.max(0, ...responders.map(({ dataBytes = 0 }) => dataBytes))
  if (neededBytes === 0) return []
  return responders.flatMap(({ name, spare }) => {
    const isShort = (bytes: number | undefined): boolean => bytes !== undefined && bytes < neededBytes
    const need = `for a second copy of the data, about ${Math.ceil(neededBytes / mebibyte)} MiB`
    if (isShort(spare?.memoryBytes))
      return [`member ${name} lacks the memory ${need}: raise --memory-budget, or delete keys`]
    return isShort(spare?.diskBytes) ? [`member ${name} lacks the disk space ${need}`] : []
  })
}
