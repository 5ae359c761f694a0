import { emitsChanges, type KeyedNode } from '../plan/index.ts'
import { Agenda, type Item } from './agenda.ts'
import type { State } from './state.ts'
import type { Mark, ShuffleTime } from './watermarks.ts'

/**
 * Decides what is due in a task behind a shuffle, and how far time has passed for its receivers.
 *
 * An item is due when the watermark is beyond it. Idle input moves no watermark, so the last records before a pause would wait
 * for the next one. Instead they are _released_: processed ahead of the watermark. The exception is sessions, which emit nothing
 * before their end.
 */
export class Timeline {
  readonly agenda: Agenda
  readonly expiries: Agenda
  readonly pending: Agenda
  /** For `process` in time order, the greatest position of a record that it has held. Idle input releases no later timers. */
  heldMs: number | undefined
  readonly #node: KeyedNode
  readonly #time: ShuffleTime

  constructor(node: KeyedNode, state: State, time: ShuffleTime) {
    this.#node = node
    this.#time = time
    this.agenda = new Agenda(state, 'e')
    this.expiries = new Agenda(state, 't')
    this.pending = new Agenda(state, 'u')
  }

  hold(positionMs: number, id: string, line: string): void {
    this.agenda.set(positionMs, id, line, true)
    if (this.#node.operator.kind === 'process') this.heldMs = Math.max(positionMs, this.heldMs ?? 0)
  }

  takeDue(): Item | undefined {
    const time = this.#time
    const { operator, isOrdered } = this.#node
    const expiryMs = this.expiries.firstMs()
    const isTable = operator.kind === 'table'
    if (!isTable && expiryMs < time.watermarkMs && expiryMs < this.agenda.firstMs())
      return this.expiries.takeBefore(time.watermarkMs)
    const endMs = Math.max(time.watermarkMs, this.#releaseEndMs())
    const item = this.agenda.takeBefore(endMs)
    // A table's tombstones expire only after all due rows. Idle input expires them too, because a table's own time may stand
    // still.
    if (isTable && item === undefined) return this.expiries.takeBefore(endMs)
    // A released item moves the watermark for operators that rely on the order of time. Joins do not: they tolerate older
    // records.
    const keepsOrder = isOrdered && operator.kind !== 'lookup' && operator.kind !== 'stream-join'
    if (item !== undefined && keepsOrder) time.watermarkMs = Math.max(time.watermarkMs, item.timeMs)
    return item
  }

  /** Returns the mark for the receivers. Time has passed for them only as far as this task has done what was due. */
  mark(): Mark {
    const { idleUntilMs, inputEndMs } = this.#time
    const { kind } = this.#node.operator
    const isJoin = kind === 'stream-join'
    const outputMs = Math.min(
      this.agenda.firstMs(),
      isJoin || kind === 'lookup' ? this.pending.firstMs() : Number.POSITIVE_INFINITY,
    )
    const expiryMs = isJoin ? this.expiries.firstMs() : Number.POSITIVE_INFINITY
    const watermarkMs = Math.min(this.#time.watermarkMs, outputMs, expiryMs)
    if (idleUntilMs === undefined) return { watermarkMs, inputEndMs }
    return { watermarkMs, idleUntilMs: Math.max(watermarkMs, Math.min(idleUntilMs, outputMs)) }
  }

  /** Call it with each drain of the state. */
  reset(): void {
    for (const agenda of [this.agenda, this.expiries, this.pending]) agenda.reset()
  }

  #releaseEndMs(): number {
    const { quietUntilMs } = this.#time
    const { kind } = this.#node.operator
    if (kind === 'lookup' || kind === 'stream-join' || emitsChanges(this.#node)) return quietUntilMs
    return this.heldMs === undefined ? Number.NEGATIVE_INFINITY : Math.min(quietUntilMs, this.heldMs + 1)
  }
}
