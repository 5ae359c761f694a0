import { spawn } from 'node:child_process'
import { fstatSync } from 'node:fs'
import { print, shownJson, shownText } from '../../base/terminal/index.ts'
import { exitCode } from '../exit-codes.ts'
import { onStopRequest } from './stop-requests.ts'

type Cell = string | number | undefined

/**
 * Prints a table with a title for each column. Numbers are aligned at the right, and undefined is a dash. Names come from other
 * clients, so control characters are written out.
 */
export function printTable(titles: readonly string[], rows: readonly (readonly Cell[])[]): void {
  const textOf = (cell: Cell): string => (cell === undefined ? '-' : shownText(Buffer.from(String(cell))))
  const texts = [titles, ...rows.map((row) => row.map(textOf))]
  const widths = titles.map((_, column) =>
    texts.reduce((width, row) => Math.max(width, row[column]?.length ?? 0), 0),
  )
  const isNumber = titles.map((_, column) => rows.some((row) => typeof row[column] === 'number'))
  for (const row of texts) {
    const cells = row.map((text, column) => {
      const width = widths[column] ?? 0
      return isNumber[column] === true ? text.padStart(width) : text.padEnd(width)
    })
    print(`${cells.join('  ').trimEnd()}\n`)
  }
}

/** Sorts rows so that n2 comes before n10. */
export function byName(one: { readonly name: string }, other: { readonly name: string }): number {
  return one.name.localeCompare(other.name, 'en', { numeric: true })
}

/** Prints a line with control characters escaped, because it may have names from other clients. */
export function printLine(text: string): void {
  print(`${shownText(Buffer.from(text))}\n`)
}

/** Prints what a command has done, as a line or as JSON. */
export function printResult({ isJson }: { readonly isJson: boolean }, text: string, json: object): void {
  if (isJson) printJson(json)
  else printLine(text)
}

/** Prints one JSON value on a line of its own. */
export function printJson(value: unknown): void {
  print(`${shownJson(value)}\n`)
}

/** Calls `stop` on Ctrl-C, or when the output is closed. A second Ctrl-C exits at once. */
export function onStop(stop: () => void): void {
  let isStopping = false
  onStopRequest(() => {
    if (isStopping) process.exit(exitCode.failed)
    isStopping = true
    stop()
  })
  onOutputClosed(stop)
}

/**
 * Calls `closed` when the reader of the output has gone. A write would fail then, but a command that waits for records may not
 * write for long, and Node cannot watch a pipe for that. GNU's `tail -f` can: it ends with SIGPIPE. Other implementations end at
 * once, which is ignored. With `--pid` it never keeps the pipe open after the end of this process.
 */
function onOutputClosed(closed: () => void): void {
  process.stdout.on('error', closed)
  if (!fstatSync(1).isFIFO()) return
  const args = ['-f', '--sleep-interval=0.1', `--pid=${process.pid}`, '/dev/null']
  const watcher = spawn('tail', args, { stdio: ['ignore', 'inherit', 'ignore'] })
  watcher.on('error', () => undefined)
  watcher.on('exit', (_, signal) => {
    if (signal === 'SIGPIPE') closed()
  })
  watcher.unref()
  process.on('exit', () => watcher.kill())
}
