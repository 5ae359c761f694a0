/** Assembles WebAssembly modules from the opcodes of the core specification, section 5.4. */
export const op = {
  loop: 0x03,
  end: 0x0b,
  branchIf: 0x0d,
  get: 0x20,
  set: 0x21,
  tee: 0x22,
  load: 0x28,
  store: 0x36,
  constant: 0x41,
  isBelow: 0x49,
  add: 0x6a,
  multiply: 0x6c,
  and: 0x71,
  xor: 0x73,
  shiftLeft: 0x74,
  shiftRight: 0x76,
  vectorLoad: [0xfd, 0x00],
  vectorStore: [0xfd, 0x0b],
  vectorXor: [0xfd, 0x51],
  vectorLoadLow: [0xfd, 0x5d],
  i16x8LoadSignedBytes: [0xfd, 0x01],
  i32x4Splat: [0xfd, 0x11],
  i32x4Lane: [0xfd, 0x1b],
  i32x4Add: [0xfd, 0xae, 0x01],
  i32x4DotI16x8: [0xfd, 0xba, 0x01],
  f64x2PromoteLow: [0xfd, 0x5f],
  f64x2Add: [0xfd, 0xf0, 0x01],
  f64x2Subtract: [0xfd, 0xf1, 0x01],
  f64x2Multiply: [0xfd, 0xf2, 0x01],
} as const
const i32 = 0x7f
const v128 = 0x7b
const sharedWithMaximum = 3
export const noResult = 0x40

/** A function whose parameters and result have the type i32. */
export interface WasmFunction {
  readonly name: string
  readonly parameterCount: number
  readonly hasResult: boolean
  /** Further variables, numbered after the parameters. */
  readonly localCount: number
  /** Variables of 128 bits, numbered after all others. */
  readonly vectorCount?: number
  /** The body of the function, without the final `end` opcode. */
  readonly code: readonly number[]
}

/** The type libraries that this project compiles with do not declare `WebAssembly`. */
declare const WebAssembly: {
  readonly validate: (code: Uint8Array) => boolean
  readonly Module: new (code: Uint8Array) => object
  readonly Instance: new (module: object) => { readonly exports: object }
}

/**
 * Returns the functions by name, and `memory`. Undefined if the CPU lacks instructions for them. A memory that may grow to
 * `memoryPagesMax` is a shared one, because any other detaches its buffer when it grows; `free-memory.ts` has the cost of that.
 */
export function instantiate(
  memoryPages: number,
  functions: readonly WasmFunction[],
  memoryPagesMax?: number,
): object | undefined {
  const types = functions.map(({ parameterCount, hasResult }) => [
    ...[0x60, parameterCount, ...Array<number>(parameterCount).fill(i32)],
    ...(hasResult ? [1, i32] : [0]),
  ])
  const exported = functions.map(({ name }, i) => [...text(name), 0, i])
  const bodies = functions.map(({ localCount, vectorCount = 0, code }) => {
    const body = [2, localCount, i32, vectorCount, v128, ...code, op.end]
    return [...varint(body.length), ...body]
  })
  const limits =
    memoryPagesMax === undefined
      ? [0, memoryPages]
      : [sharedWithMaximum, memoryPages, ...varint(memoryPagesMax)]
  const module = Uint8Array.from([
    ...[0, ...ascii('asm'), 1, 0, 0, 0],
    ...section(1, types),
    ...section(
      3,
      functions.map((_, i) => [i]),
    ),
    ...section(5, [limits]),
    ...section(7, [[...text('memory'), 2, 0], ...exported]),
    ...section(10, bodies),
  ])
  if (!WebAssembly.validate(module)) return undefined
  return new WebAssembly.Instance(new WebAssembly.Module(module)).exports
}

function section(id: number, elements: readonly (readonly number[])[]): number[] {
  const content = [...varint(elements.length), ...elements.flat()]
  return [id, ...varint(content.length), ...content]
}

/** Encodes unsigned LEB128. The result is also valid as a signed number only if its last byte is below 64. */
export function varint(value: number): number[] {
  const bytes: number[] = []
  let rest = value
  while (rest >= 0x80) {
    bytes.push((rest & 0x7f) | 0x80)
    rest >>>= 7
  }
  return [...bytes, rest]
}

/** Returns the instruction that pushes an i32 which is not negative. Its operand is signed LEB128. */
export function constant(value: number): number[] {
  const bytes = varint(value)
  return [
    op.constant,
    ...((bytes.at(-1) as number) < 0x40 ? bytes : [...bytes.map((byte) => byte | 0x80), 0]),
  ]
}

function text(value: string): number[] {
  return [value.length, ...ascii(value)]
}

function ascii(value: string): number[] {
  return Array.from(value, (letter) => letter.charCodeAt(0))
}
