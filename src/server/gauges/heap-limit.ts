/**
 * The size at which V8 aborts the process: the limit of its old generation. V8 reports only the sum with the young generation,
 * which holds no lasting data and has up to 192 MiB, also beside an old generation of 96 MiB. So the options of the process say
 * how that sum divides. V8 also aborts when the kernel refuses it another memory mapping.
 */

const mebibyte = 1024 * 1024
/** The largest young generation that V8 chooses. It is also never larger than an old generation that V8 sizes itself. */
const youngBytesMax = 192 * mebibyte
/** The young generation is two semi-spaces, and as much as one of them for large objects. */
const semiSpacesPerYoungGeneration = 3
/** Each page of the heap is a memory mapping. */
const pageBytes = 256 * 1024
/** The share of the mappings that is left for the young generation, code, threads, files and buffers. */
const otherMappingsShare = 1 / 8

export interface HeapSettings {
  /** `heap_size_limit` of V8: both generations. */
  readonly heapBytesMax: number
  /** `NODE_OPTIONS`, and then the options of the command line, which override them. */
  readonly options: string
  readonly machineBytes: number
  /** The limit of the old generation in a worker thread. The options of the process override it. */
  readonly workerOldMiBMax: number | undefined
}

export function oldGenerationBytesMax(settings: HeapSettings): number {
  const { heapBytesMax, options, machineBytes, workerOldMiBMax } = settings
  const percent = optionOf(options, 'max-old-space-size-percentage')
  const chosenMiB = optionOf(options, 'max-old-space-size') ?? workerOldMiBMax
  const semiSpaceMiB = optionOf(options, 'max-semi-space-size')
  if (percent !== undefined) return Math.min((machineBytes * percent) / 100, heapBytesMax)
  if (chosenMiB !== undefined) return Math.min(chosenMiB * mebibyte, heapBytesMax)
  const estimate = Math.max(heapBytesMax - youngBytesMax, heapBytesMax / 2)
  if (semiSpaceMiB === undefined) return estimate
  const rest = heapBytesMax - semiSpacesPerYoungGeneration * semiSpaceMiB * mebibyte
  return rest > 0 ? rest : estimate
}

export function mappableHeapBytes(mappingCountMax: number): number {
  return (1 - otherMappingsShare) * mappingCountMax * pageBytes
}

/** Returns the last value of a V8 option, or undefined for 0, which leaves the choice to V8. An underscore is a hyphen. */
function optionOf(options: string, name: string): number | undefined {
  const pattern = new RegExp(`(?:^|[\\s"])--?${name}[= ]"?([\\d.]+)`, 'g')
  const last = [...options.replaceAll('_', '-').matchAll(pattern)].at(-1)
  return Number(last?.[1]) || undefined
}
