/**
 * SWIM's failure detector. In each period a member pings one other, in a random order that reaches all once in a round. Without
 * an ack it probes indirectly, through other members. Without any ack until the end of the period it suspects the member.
 */
import type { Ack, MemberRecord, Nack, Ping, PingRequest } from './contract.ts'
import { type Core, changeSlowness, othersAlive, pingSuspect, sample, send, takeSequence } from './core.ts'
import { isEnded } from './records.ts'
import { accuse } from './view.ts'

/** Members that take part in an indirect probe. */
const helperCount = 3
/** Pings on behalf of others at the same time. Further requests get no response, as from a member that is down. */
const relaysMax = 32
/** Limit of responses to comparisons in a period. */
const responsesMax = 8

export function tickProbing(core: Core): void {
  for (const [sequence, relay] of core.relays) {
    if (relay.deadlineMs > core.nowMs) continue
    core.relays.delete(sequence)
    send(core, relay.requester, { kind: 'nack', sequence: relay.requestSequence })
  }
  if (core.probe !== undefined && core.probe.indirectMs <= core.nowMs) probeIndirectly(core, core.probe)
  if (core.nextPeriodMs > core.nowMs) return
  judge(core)
  core.responsesLeft = responsesMax
  core.nextPeriodMs = core.nowMs + core.options.timings.periodMs * (core.slowness + 1)
  startProbe(core)
}

export function probingDeadline(core: Core): number {
  let deadlineMs = Math.min(core.nextPeriodMs, core.probe?.indirectMs ?? core.nextPeriodMs)
  for (const relay of core.relays.values()) deadlineMs = Math.min(deadlineMs, relay.deadlineMs)
  return deadlineMs
}

/** After a pause of this member, a missing ack proves nothing, so the probe of this period is dropped. */
export function excuseProbing(core: Core): void {
  core.probe = undefined
  core.nextPeriodMs = core.nowMs
}

export function handlePing(core: Core, message: Ping): void {
  send(core, message.from, { kind: 'ack', sequence: message.sequence })
}

export function handleAck(core: Core, message: Ack): void {
  const relay = core.relays.get(message.sequence)
  if (relay !== undefined) {
    core.relays.delete(message.sequence)
    send(core, relay.requester, { kind: 'ack', sequence: relay.requestSequence })
    return
  }
  const { probe } = core
  if (probe === undefined || probe.sequence !== message.sequence || probe.isAcked) return
  probe.isAcked = true
  core.missedPings = 0
  probe.indirectMs = Number.POSITIVE_INFINITY
  changeSlowness(core, -1)
}

export function handleNack(core: Core, message: Nack): void {
  const { probe } = core
  if (probe !== undefined && probe.sequence === message.sequence && probe.silentHelpers > 0)
    probe.silentHelpers--
}

export function handlePingRequest(core: Core, message: PingRequest): void {
  if (core.relays.size >= relaysMax) return
  const target = core.members.get(message.target)?.record
  if (target === undefined || isEnded(target.status)) {
    send(core, message.from, { kind: 'nack', sequence: message.sequence })
    return
  }
  const sequence = takeSequence(core)
  const { id, address } = message.from
  core.relays.set(sequence, {
    requester: { id, address },
    requestSequence: message.sequence,
    deadlineMs: core.nowMs + core.options.timings.pingTimeoutMs,
  })
  send(core, target, { kind: 'ping', sequence })
}

function startProbe(core: Core): void {
  core.probe = undefined
  const target = nextTarget(core)
  if (target === undefined) return
  const sequence = takeSequence(core)
  core.probe = {
    target: target.id,
    generation: target.generation,
    sequence,
    indirectMs: core.nowMs + core.options.timings.pingTimeoutMs * (core.slowness + 1),
    isAcked: false,
    silentHelpers: 0,
  }
  send(core, target, { kind: 'ping', sequence })
}

function nextTarget(core: Core): MemberRecord | undefined {
  for (let isNewRound = false; ; isNewRound = true) {
    for (let id = core.round.pop(); id !== undefined; id = core.round.pop()) {
      const record = core.members.get(id)?.record
      if (record !== undefined && !isEnded(record.status)) return record
    }
    if (isNewRound) return undefined
    const others = othersAlive(core).map((member) => member.record.id)
    core.round = sample(core, others, others.length)
  }
}

function probeIndirectly(core: Core, probe: NonNullable<Core['probe']>): void {
  probe.indirectMs = Number.POSITIVE_INFINITY
  const target = core.members.get(probe.target)?.record
  if (target === undefined || isEnded(target.status)) return
  // The first ping, or its ack, may only have been lost.
  send(core, target, { kind: 'ping', sequence: probe.sequence })
  const able = othersAlive(core).filter(({ record }) => record.id !== target.id && record.status === 'alive')
  const helpers = sample(core, able, helperCount)
  probe.silentHelpers = helpers.length
  for (const helper of helpers) {
    send(core, helper.record, { kind: 'pingRequest', sequence: probe.sequence, target: target.id })
  }
}

function judge(core: Core): void {
  const { probe } = core
  if (probe === undefined || probe.isAcked) return
  const member = core.members.get(probe.target)
  if (member === undefined || isEnded(member.record.status)) return
  if (member.record.generation !== probe.generation) return
  core.missedPings++
  // Helpers that send no nack suggest a local fault. Without helpers, it counts as local.
  const hadHelpers = core.aliveCount > 2
  changeSlowness(core, hadHelpers ? probe.silentHelpers : 1)
  accuse(core, member, core.options.id)
  // The suspected member is told at once, because only it can refute.
  pingSuspect(core, member)
}
