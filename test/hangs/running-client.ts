// The program of a client while it runs, and the events that it has written so far.
import { closeSync, openSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Program } from '../processes/harness.ts'
import { hasProgressed } from './checks.ts'
import type { Client } from './clients.ts'
import { type ClientEvent, parseEvent } from './events.ts'

export class RunningClient {
  readonly client: Client
  readonly #program: Program
  readonly #file: number
  readonly #events = new Map<string, ClientEvent[]>()
  #unfinishedLine = ''

  /** The events and the output of the program are files in `directory`. */
  constructor(client: Client, command: readonly string[], hosts: readonly string[], directory: string) {
    const path = join(directory, `${client.name}.events`)
    writeFileSync(path, '')
    this.client = client
    this.#file = openSync(path, 'r')
    for (const lane of Object.keys(client.lanes)) this.#events.set(lane, [])
    this.#program = new Program([...command, path, ...hosts], {
      logPath: join(directory, `${client.name}.log`),
    })
  }

  eventsOf(lane: string): ClientEvent[] {
    const events = this.#events.get(lane)
    if (events === undefined) throw new Error(`${this.client.name} has no lane ${lane}`)
    return events
  }

  /** The lanes that have not progressed since that time. A fatal error ends a lane, and is reported by the checks. */
  lanesBehind(sinceMs: number): string[] {
    if (this.#program.exit !== undefined) throw new Error(`${this.client.name} has ended`)
    this.#readEvents()
    return Object.entries(this.client.lanes)
      .filter(([lane, rules]) => !hasProgressed(rules, this.eventsOf(lane), sinceMs))
      .filter(([lane]) => !this.eventsOf(lane).some(({ kind }) => kind === 'fatal'))
      .map(([lane]) => lane)
  }

  async stop(): Promise<void> {
    this.#program.kill()
    await this.#program.ended()
    this.#readEvents()
    closeSync(this.#file)
  }

  #readEvents(): void {
    // With a descriptor, each call goes on where the last one ended.
    const lines = (this.#unfinishedLine + readFileSync(this.#file, 'latin1')).split('\n')
    this.#unfinishedLine = lines.pop() ?? ''
    for (const event of lines.map(parseEvent)) this.eventsOf(event.lane).push(event)
  }
}
