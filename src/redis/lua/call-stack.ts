import { errorAt } from './sites.ts'

/** How deep calls can be nested. A unit is about 400 bytes of the stack, of which Node has almost a megabyte. */
const depthMax = 1_000

/** The calls that have not returned, of a script or of one coroutine. */
export class CallStack {
  /** What they take of the stack of JavaScript. Generated code adds to it in functions with many variables. */
  depth = 0
  /** Less for a coroutine, which runs on top of the one that has resumed it. */
  depthMax: number = depthMax
  /** How many there are. The lists can be longer. */
  count = 0
  readonly sites: string[] = []
  /** What `depth` was before each. */
  readonly #depths: number[] = []

  get isHalfFull(): boolean {
    return 2 * this.depth >= this.depthMax
  }

  /** Errors: `LuaError`. */
  push(site: string, weight: number): void {
    const { depth, count } = this
    if (depth >= this.depthMax) throw errorAt(site, 'stack overflow')
    this.depth = depth + weight
    this.count = count + 1
    this.sites[count] = site
    this.#depths[count] = depth
  }

  pop(): void {
    this.depth = this.#depths[--this.count] as number
  }

  /** Where a call was made. Level 1 is the innermost. '' if there is none, or if a library function made it. */
  siteAt(level: number): string {
    return (level >= 1 && this.sites[this.count - level]) || ''
  }
}
