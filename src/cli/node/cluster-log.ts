import type { LogLevel } from '../../base/io/index.ts'
import { type LogLine, type ReadableStyle, readableLine, styleFor } from '../../base/platform/index.ts'

const levels: readonly string[] = ['debug', 'info', 'warn', 'error']
/** A node that writes no line end must not fill the memory. */
const lineSizeMax = 64 * 1024
/** Lines are dropped while more than this waits for a paused terminal. The log files have everything. */
const backlogSizeMax = 1024 * 1024

type Output = Parameters<typeof styleFor>[0] & { readonly writableLength: number; write(text: string): void }

/** Shows the logs of all nodes of `quorate cluster` in one terminal. */
export class ClusterLog {
  /** The lowest level that is shown. It is higher while the cluster starts and stops. */
  level: LogLevel = 'warn'
  readonly #output: Output
  readonly #style: ReadableStyle
  /** The names of the nodes by id, from the `node-open` line that each logs. */
  readonly #names = new Map<string, string>()

  constructor(output: Output) {
    this.#output = output
    this.#style = styleFor(output, (id) => this.#names.get(id))
  }

  /** Returns the function that takes the text of one stream of a node. */
  reader(node: string): (text: string) => void {
    let rest = ''
    return (text) => {
      const lines = (rest + text).split('\n')
      rest = (lines.pop() ?? '').slice(0, lineSizeMax)
      for (const line of lines) this.#show(node, line)
    }
  }

  #show(node: string, line: string): void {
    const parsed = parseLine(line)
    if (parsed?.event === 'node-open') this.#names.set(String(parsed.fields.member), node)
    // With --log-format=console, the nodes write readable lines themselves.
    const level = parsed?.level ?? /^\S+Z (DEBUG|INFO|WARN|ERROR) /.exec(line)?.[1]?.toLowerCase()
    const isWanted = levels.indexOf(level ?? '') >= levels.indexOf(this.level)
    if (!isWanted || this.#output.writableLength > backlogSizeMax) return
    this.#output.write(`${node} ${parsed === undefined ? line : readableLine(parsed, this.#style)}\n`)
  }
}

/** Parses a JSON log line. Returns undefined for other output, such as a fatal error, which the supervisor reports itself. */
function parseLine(line: string): LogLine | undefined {
  try {
    const { ts, level, event, ...fields } = JSON.parse(line)
    const time = new Date(ts)
    return typeof event === 'string' && time.getTime() > 0 ? { time, level, event, fields } : undefined
  } catch {
    return undefined
  }
}
