/**
 * The pings by which members find out who has failed (SWIM). In each period a member pings one other, in a random order that
 * reaches everyone once in a round. Without an answer it asks others to ping. Without any answer until the end of the period it
 * suspects the member.
 */
import type { Ack, MemberRecord, Nack, Ping, PingRequest } from './contract.ts'
import { type Core, changeSlowness, confront, othersAlive, sample, send, takeSequence } from './core.ts'
import { isEnded } from './records.ts'
import { accuse } from './view.ts'

/** Members that are asked to ping one that does not answer. */
const helperCount = 3
/** Pings on behalf of others at the same time. Further requests get no answer, as from a member that is down. */
const relaysMax = 32
/** Comparisons that are answered in a period. */
const answersMax = 8

export function tickProbing(core: Core): void {
  for (const [sequence, relay] of core.relays) {
    if (relay.deadlineMs > core.nowMs) continue
    core.relays.delete(sequence)
    send(core, relay.requester, { kind: 'nack', sequence: relay.requestSequence })
  }
  if (core.probe !== undefined && core.probe.askMs <= core.nowMs) askOthers(core, core.probe)
  if (core.nextPeriodMs > core.nowMs) return
  judge(core)
  core.answersLeft = answersMax
  core.nextPeriodMs = core.nowMs + core.options.timings.periodMs * (core.slowness + 1)
  startProbe(core)
}

export function probingDeadline(core: Core): number {
  let deadlineMs = Math.min(core.nextPeriodMs, core.probe?.askMs ?? core.nextPeriodMs)
  for (const relay of core.relays.values()) deadlineMs = Math.min(deadlineMs, relay.deadlineMs)
  return deadlineMs
}

/** After a pause nobody knows whose silence it was: there is no judgement in this period. */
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
  if (probe === undefined || probe.sequence !== message.sequence || probe.isAnswered) return
  probe.isAnswered = true
  core.missedPings = 0
  probe.askMs = Number.POSITIVE_INFINITY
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
    askMs: core.nowMs + core.options.timings.pingTimeoutMs * (core.slowness + 1),
    isAnswered: false,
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

function askOthers(core: Core, probe: NonNullable<Core['probe']>): void {
  probe.askMs = Number.POSITIVE_INFINITY
  const target = core.members.get(probe.target)?.record
  if (target === undefined || isEnded(target.status)) return
  // The first ping, or its answer, may only have been lost.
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
  if (probe === undefined || probe.isAnswered) return
  const member = core.members.get(probe.target)
  if (member === undefined || isEnded(member.record.status)) return
  if (member.record.generation !== probe.generation) return
  core.missedPings++
  // Helpers that report nothing either are a sign that the fault is here. Without helpers there is no telling.
  const hadHelpers = core.aliveCount > 2
  changeSlowness(core, hadHelpers ? probe.silentHelpers : 1)
  accuse(core, member, core.options.id)
  // The suspected member is told at once, because only it can refute.
  confront(core, member)
}
