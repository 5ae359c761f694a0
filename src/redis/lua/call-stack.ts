import { errorAt } from './sites.ts'
import type { LuaError, Userdata } from './values.ts'

/** The depth limit. A unit is about 400 bytes of the stack, of which Node has almost a megabyte. */
const depthMax = 1_000

/** The calls that have not returned, of a script or of one coroutine. */
export class CallStack {
  /** Undefined for the script itself. */
  readonly coroutine: Userdata | undefined
  /** Their use of the JavaScript stack. Generated code adds to it in functions with many variables. */
  depth = 0
  /** Less for a coroutine, which runs on top of the one that has resumed it. */
  depthMax: number = depthMax
  /** The number of calls. The lists can be longer. */
  count = 0
  readonly sites: string[] = []
  /** The `depth` before each call. */
  readonly #depths: number[] = []

  constructor(coroutine?: Userdata) {
    this.coroutine = coroutine
  }

  /** It is as good as a new one for the next script. */
  get isUnused(): boolean {
    return this.count === 0 && this.depth === 0 && this.coroutine === undefined
  }

  get isHalfFull(): boolean {
    return 2 * this.depth >= this.depthMax
  }

  /** Errors: `LuaError`. */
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
