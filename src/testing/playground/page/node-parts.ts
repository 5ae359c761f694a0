/** The parts of Node's `Buffer` and `process` that the server code needs in a browser. tools/build.mjs injects them. */
import type { Latin1Methods } from '../../../base/util/index.ts'

declare global {
  interface ErrorConstructor {
    /** Only V8 has it. Others ignore it. */
    stackTraceLimit: number
  }
  var Buffer: { allocUnsafeSlow(size: number): Uint8Array; compare: typeof compare; prototype: Latin1Methods }
  var process: { nextTick(callback: () => void): void; emitWarning(text: string, options: object): void }
}

const compare = (left: Uint8Array, right: Uint8Array): number => {
  const length = Math.min(left.length, right.length)
  for (let i = 0; i < length; i++) {
    const difference = (left[i] as number) - (right[i] as number)
    if (difference !== 0) return difference
  }
  return left.length - right.length
}

const prototype: Latin1Methods = {
  latin1Slice(first, end) {
    return Array.from(this.subarray(first, end), (byte) => String.fromCharCode(byte)).join('')
  },
  latin1Write(text, first, size) {
    for (let i = 0; i < size; i++) this[first + i] = text.charCodeAt(i)
  },
}

/** No event of the simulation leads to a longer chain of promise jobs. */
const jobsMax = 100
/** After so many ticks, the browser can draw and take clicks. */
const ticksInTurnMax = 500
let ticks = 0

/**
 * Replaces `process.nextTick`, which the scheduler uses to wait until no promise job is left. A browser cannot tell, and a task
 * of its own for each tick would wait for the screen. So this waits for more jobs than there can be.
 */
const nextTick = (callback: () => void): void => {
  if (++ticks % ticksInTurnMax === 0) {
    setTimeout(callback)
    return
  }
  let left = jobsMax
  const wait = (): void => {
    if (--left === 0) callback()
    else queueMicrotask(wait)
  }
  wait()
}

const ownBuffer: typeof Buffer = { allocUnsafeSlow: (size) => new Uint8Array(size), compare, prototype }
const ownProcess: typeof process = { nextTick, emitWarning: (text) => console.warn(text) }

export { ownBuffer as Buffer, ownProcess as process }
