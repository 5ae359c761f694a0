import { errorAt } from './sites.ts'
import type { LuaError, Userdata } from './values.ts'

/** The depth limit. A unit is about 400 bytes of the stack, of which Node has almost a megabyte. */
const depthMax = 1_000

/** The calls that have not returned, of a script or of one coroutine. */
export class CallStack {
  /** The coroutine that the stack belongs to. Undefined for the script itself. */
  readonly coroutine: Userdata | undefined
  /**
   * The calls' use of the JavaScript stack, in the units of `depthMax`.
   * Generated code adds to it in functions with many variables.
   */
  depth = 0
  /** The limit of `depth`. It is lower for a coroutine, which runs on top of the one that has resumed it. */
  depthMax: number = depthMax
  /** The number of calls. `sites` and `#depths` can be longer, with stale entries. */
  count = 0
  readonly sites: string[] = []
  /** The `depth` before each call. */
  readonly #depths: number[] = []

  constructor(coroutine?: Userdata) {
    this.coroutine = coroutine
  }

  /** Whether the stack is empty, so that the next script can reuse it. */
  get isUnused(): boolean {
    return this.count === 0 && this.depth === 0 && this.coroutine === undefined
  }

  get isHalfFull(): boolean {
    return 2 * this.depth >= this.depthMax
  }

  /** Adds a call that takes `weight` of the depth. Errors: `LuaError`, at a stack overflow. */
  push(site: string, weight: number): void {
    const { depth, count } = this
    if (depth >= this.depthMax) throw overflowAt(site)
    this.depth = depth + weight
    this.count = count + 1
    this.sites[count] = site
    this.#depths[count] = depth
  }

  pop(): void {
    this.depth = this.#depths[--this.count] as number
  }

  /** The site of a call. Level 1 is the innermost. '' if there is none, or if a library function made it. */
  siteAt(level: number): string {
    return (level >= 1 && this.sites[this.count - level]) || ''
  }
}

function overflowAt(site: string): LuaError {
  const error = errorAt(site, 'stack overflow')
  error.isOverflow = true
  return error
}
