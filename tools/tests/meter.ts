// Measures the tests of its process. The runner loads it with `--import`. It adds a line of JSON for each test to TEST_METER.
import { appendFileSync, readFileSync } from 'node:fs'
import { flushCompileCache } from 'node:module'
import { relative } from 'node:path'
import { beforeEach, type TestContext } from 'node:test'

export interface Measurement {
  /** Empty for the start of the process, which loads all its files. */
  readonly file: string
  readonly test: string
  readonly wallMs: number
  /** User and system time, on Linux with that of the child processes that have ended. */
  readonly cpuMs: number
}

const msPerTick = 10
const output = process.env.TEST_METER
// The tests may start tests of their own.
delete process.env.TEST_METER
const root = process.cwd()
let running: Measurement = { file: '', test: '', wallMs: 0, cpuMs: 0 }

if (output !== undefined) {
  beforeEach((context) => {
    const { filePath = '', name, fullName } = context as TestContext
    const file = relative(root, filePath)
    if (name === fullName || file !== running.file) begin(output, file, fullName)
  })
  process.on('exit', () => begin(output, '', ''))
}

/** Ends the measurement of the running test. */
function begin(path: string, file: string, test: string): void {
  // Node would save what it has compiled only at the exit, too late for the processes that start meanwhile.
  if (running.file === '') flushCompileCache()
  const next = { file, test, wallMs: Math.round(process.uptime() * 1000), cpuMs: Math.round(cpuMsSoFar()) }
  const spent = { ...running, wallMs: next.wallMs - running.wallMs, cpuMs: next.cpuMs - running.cpuMs }
  appendFileSync(path, `${JSON.stringify(spent)}\n`)
  running = next
}

function cpuMsSoFar(): number {
  const { user, system } = process.cpuUsage()
  const ownMs = (user + system) / 1000
  if (process.platform !== 'linux') return ownMs
  // The fields cutime and cstime of proc_pid_stat(5). The name in parentheses can contain spaces.
  const fields = readFileSync('/proc/self/stat', 'latin1').split(') ').at(-1)?.split(' ') ?? []
  return ownMs + (Number(fields[13]) + Number(fields[14])) * msPerTick
}
