// The fast path of `RequestReader`: requests that have arrived completely, as nearly all have.
import { latin1FromRange, Span, SpanSource, spanSizeMax, type Text } from '../../base/util/index.ts'

export interface RequestLimits {
  /** The longest single string, in bytes. */
  readonly stringSizeMax: number
  /** The most arguments of a request, including the command name. */
  readonly argumentCountMax: number
}

const [star, dollar, zero, carriageReturn, lineFeed] = [0x2a, 0x24, 0x30, 0x0d, 0x0a]
/** The most arguments, and the most digits of a length. They bound the work that is wasted on an incomplete request. */
const [countMax, digitCountMax] = [256, 5]
/** The longest request that becomes the model, and the longest argument that is compared, in bytes. A SHA-1 in hex fits. */
const [modelSizeMax, repeatedSizeMax] = [512, 40]
const noModel: readonly Text[] = []
const noFirsts: readonly number[] = []

/** The offsets and sizes of the arguments that `findArguments` has found last. */
const firsts = new Int32Array(countMax)
const sizes = new Int32Array(countMax)

/** Reads the complete requests in the bytes of one client. */
export class WholeRequests {
  /** The offset after the request that `read` has returned. */
  end = 0
  readonly #takesSpans: (name: string) => boolean
  /** The name of the last command, and whether that command takes spans. */
  #name = ''
  #hasSpans = false
  /**
   * The first request with that name in the present bytes, and the offsets of its arguments. Options and busy keys repeat, so
   * reusing its arguments saves creating, hashing and looking them up.
   */
  #model = noModel
  #modelFirsts = noFirsts
  #source: SpanSource | undefined

  constructor(takesSpans: (name: string) => boolean) {
    this.#takesSpans = takesSpans
  }

  /** Drops all that refers to the present bytes. Call it before they move or change, and when they are read. */
  forget(): void {
    this.#model = noModel
    this.#source = undefined
  }

  /** Returns the arguments of the request at `first`, or undefined if it is incomplete, malformed or unusual. */
  read(bytes: Uint8Array, first: number, end: number, limits: RequestLimits): readonly Text[] | undefined {
    const count = findArguments(bytes, first, end, limits)
    if (count === 0) return undefined
    this.end = (firsts[count - 1] as number) + (sizes[count - 1] as number) + 2
    const args = new Array<Text>(count)
    const isRepeated = this.#isAsInModel(bytes, 0)
    args[0] = isRepeated ? this.#name : this.#readName(bytes)
    const source =
      this.#hasSpans && this.end - first <= spanSizeMax ? this.#sourceOf(bytes, first, end) : undefined
    if (source === undefined) this.#addStrings(args, bytes)
    else this.#addSpans(args, bytes, source)
    if (!isRepeated && this.end < end && this.end - first <= modelSizeMax) this.#makeModel(args)
    return args
  }

  #readName(bytes: Uint8Array): string {
    const first = firsts[0] as number
    const size = sizes[0] as number
    const last = this.#name
    this.#model = noModel
    let at = last.length === size ? 0 : size + 1
    while (at < size && bytes[first + at] === last.charCodeAt(at)) at++
    if (at === size) return last
    const name = latin1FromRange(bytes, first, first + size)
    this.#name = size > repeatedSizeMax ? '' : name
    this.#hasSpans = this.#takesSpans(this.#name)
    return name
  }

  #addStrings(args: Text[], bytes: Uint8Array): void {
    for (let index = 1; index < args.length; index++) {
      const first = firsts[index] as number
      args[index] = this.#isAsInModel(bytes, index)
        ? (this.#model[index] as Text)
        : latin1FromRange(bytes, first, first + (sizes[index] as number))
    }
  }

  /** Only the key is compared with the model, because a new span costs less than a comparison. */
  #addSpans(args: Text[], bytes: Uint8Array, source: SpanSource): void {
    let index = 1
    if (args.length > 1 && this.#isAsInModel(bytes, index)) args[index++] = this.#model[1] as Text
    for (; index < args.length; index++)
      args[index] = new Span(source, firsts[index] as number, sizes[index] as number)
  }

  #sourceOf(bytes: Uint8Array, first: number, end: number): SpanSource {
    if (this.#source === undefined || this.end > this.#source.end) {
      // A request with spans of two sources would load them in turns.
      this.#model = noModel
      this.#source = new SpanSource(bytes, first, end)
    }
    return this.#source
  }

  #makeModel(args: readonly Text[]): void {
    if (args[0] !== this.#name) return
    this.#model = args
    this.#modelFirsts = args.map((_, index) => firsts[index] as number)
  }

  #isAsInModel(bytes: Uint8Array, index: number): boolean {
    const size = sizes[index] as number
    if (index >= this.#model.length || size > repeatedSizeMax || (this.#model[index] as Text).length !== size)
      return false
    const first = firsts[index] as number
    const modelFirst = this.#modelFirsts[index] as number
    // Keys differ more often at their end.
    let at = size - 1
    while (at >= 0 && bytes[first + at] === bytes[modelFirst + at]) at--
    return at < 0
  }
}

/** Fills `firsts` and `sizes` for the request at `first`. Returns the number of its arguments, or 0 for any other input. */
function findArguments(bytes: Uint8Array, first: number, end: number, limits: RequestLimits): number {
  const { stringSizeMax } = limits
  let at = first
  let count = 0
  // The line with the count has the form of the lines with the sizes, and comes as index -1.
  for (let index = -1; index < count; index++) {
    const last = Math.min(end - 2, at + 1 + digitCountMax)
    if (at + 2 > last || bytes[at] !== (index < 0 ? star : dollar)) return 0
    let number = (bytes[at + 1] as number) - zero
    if (number >>> 0 > 9) return 0
    at += 2
    for (let byte = bytes[at] as number; byte !== carriageReturn; byte = bytes[++at] as number) {
      if (at === last || (byte - zero) >>> 0 > 9) return 0
      number = (10 * number + byte - zero) | 0
    }
    if (bytes[at + 1] !== lineFeed) return 0
    at += 2
    if (index < 0) {
      if (number > countMax || number > limits.argumentCountMax) return 0
      count = number
    } else {
      if (number > stringSizeMax) return 0
      firsts[index] = at
      sizes[index] = number
      at += number + 2
    }
  }
  return at <= end ? count : 0
}
