import { type Endpoint, nameOf } from '../slots/index.ts'
import { placeOf, type SentinelView } from './view.ts'

type SentinelEvent = readonly [channel: string, text: string]

/** The messages that tell subscribers of the changes from one view to the next. */
export function eventsBetween(before: SentinelView, after: SentinelView): readonly SentinelEvent[] {
  const { name, master } = after
  if (master === undefined) return []
  const ofMaster = `@ ${name} ${master.host} ${master.port}`
  const others = [
    ...changesOf('slave', placeOf, before.replicas, after.replicas),
    ...changesOf('sentinel', ({ id }) => nameOf(id), before.sentinels, after.sentinels),
  ]
  return [
    ...(before.master === undefined ? [] : changesOfMaster(name, before.master, master)),
    ...others.map(([channel, text]): SentinelEvent => [channel, `${text} ${ofMaster}`]),
  ]
}

function changesOfMaster(name: string, before: Endpoint, after: Endpoint): readonly SentinelEvent[] {
  const old = `${name} ${before.host} ${before.port}`
  if (placeOf(before) === placeOf(after))
    return before.isUp === after.isUp ? [] : [[healthOf(after), `master ${old}`]]
  // `+sdown` is sent as well, because node-redis 6.4 does not hear `+switch-master`: its pattern lacks the plus sign.
  return [
    ['+sdown', `master ${old}`],
    ['+switch-master', `${old} ${after.host} ${after.port}`],
  ]
}

function* changesOf(
  role: 'slave' | 'sentinel',
  labelOf: (node: Endpoint) => string,
  before: readonly Endpoint[],
  after: readonly Endpoint[],
): Iterable<SentinelEvent> {
  const describe = (node: Endpoint): string => `${role} ${labelOf(node)} ${node.host} ${node.port}`
  const wasUp = new Map(before.map((node) => [describe(node), node.isUp]))
  for (const node of after) {
    const text = describe(node)
    if (!wasUp.has(text)) yield [`+${role}`, text]
    if (node.isUp !== (wasUp.get(text) ?? true)) yield [healthOf(node), text]
  }
}

function healthOf({ isUp }: Endpoint): string {
  return isUp ? '-sdown' : '+sdown'
}
