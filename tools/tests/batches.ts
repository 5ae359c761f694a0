// Decides which test files run, and which of them share a process. Loading the sources and optimizing them takes longer than most
// tests, so files share a few processes. The same files and times always give the same batches.
import { importsEntry } from './package-tests.ts'

export interface TestFile {
  readonly path: string
  readonly source: string
  /** The recorded CPU time of its quick tests; 0 for a new file. */
  readonly cpuMs: number
}

/** `quick` and `rest` are the tests that are not marked as slow. `slow` has the files that do more with TEST_SLOW=1. */
export type Tier = 'quick' | 'rest' | 'slow' | 'all'

/** The files of one process. */
export interface Batch {
  readonly paths: readonly string[]
  /** Its tests get sockets, clocks and files through interfaces, so they never wait, and a busy machine cannot fail them. */
  readonly isVirtual: boolean
}

/** A file that needs more CPU time is not part of `npm test`. */
export const quickCpuMsMax = 1_200
/** The one test of three real nodes that `npm test` has in any case. */
const alwaysQuick = 'test/processes/three-nodes.test.ts'
/** What any file costs, also one whose time is too small to be recorded. */
const fileCpuMs = 50
/** A thorough run takes long, and a batch that begins late must not hold it up. */
const thoroughFilesMax = 25

export function filesOf(tier: Tier, files: readonly TestFile[]): TestFile[] {
  return files.filter((file) => {
    const { path, source, cpuMs } = file
    if (tier === 'all') return true
    // The tests of the package build dist/ again, which suites beside this one may be running.
    if (tier === 'slow') return source.includes("/support/slow.ts'") && !path.startsWith('test/package/')
    const isCheap = cpuMs <= quickCpuMsMax && !needsOwnProcess(file)
    return (isCheap || path === alwaysQuick) === (tier === 'quick')
  })
}

/** Returns the costliest batches first. */
export function batchesOf(files: readonly TestFile[], isThorough: boolean, cores: number): Batch[] {
  const parts = [...Map.groupBy(files, (file) => groupOf(file, isThorough))].flatMap(([group, members]) => {
    const isVirtual = group === 'virtual' || group === 'counted work'
    const countMin = group === 'virtual' || (isThorough && group === 'processes') ? cores : 1
    const count = Math.max(countMin, isThorough ? Math.ceil(members.length / thoroughFilesMax) : 1)
    return divide(members, count).map((part) => ({ part, isVirtual }))
  })
  return parts
    .sort((a, b) => costOf(b.part) - costOf(a.part))
    .map(({ part, isVirtual }) => ({ paths: part.map(({ path }) => path), isVirtual }))
}

/** Files of one group can share a process. */
function groupOf(file: TestFile, isThorough: boolean): string {
  const { path, source } = file
  // The slow tests of these mostly wait for other programs.
  if (needsOwnProcess(file) || (isThorough && /^test\/(released|package)\//.test(path))) return path
  // These turn off V8's optimizer, or collect coverage, for their whole process.
  if (source.includes("/count-work.ts'")) return 'counted work'
  if (path.startsWith('test/processes/')) return 'processes'
  if (path.startsWith('test/simulation/')) return 'virtual'
  if (path.startsWith('test/')) return 'tools'
  if (/^src\/(cli|sdk\/(client|embedded)|etcd\/gateway|server|testing\/cluster)\//.test(path))
    return 'servers'
  // The entries of the package start nodes and clients with real clocks.
  return importsEntry(path, source) ? 'servers' : 'virtual'
}

/** These count turns, replace parts of Node, or change the sources while they are loaded. */
function needsOwnProcess({ path, source }: TestFile): boolean {
  return (
    /^src\/\w+\/(platform|authenticator|lmdb|grpc-server)\//.test(path) || source.includes("/open-fields.ts'")
  )
}

/** Returns up to `count` parts of similar cost. Neighbours stay together, because they run the same code. */
function divide(files: readonly TestFile[], count: number): TestFile[][] {
  const partCost = costOf(files) / count
  let before = 0
  const parts = Map.groupBy(files, (file) => {
    const cost = costOf([file])
    before += cost
    return Math.floor((before - cost / 2) / partCost)
  })
  return [...parts.values()]
}

function costOf(files: readonly TestFile[]): number {
  return files.reduce((sum, { cpuMs }) => sum + cpuMs + fileCpuMs, 0)
}
