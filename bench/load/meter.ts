import { processorMs } from '../../test/support/processes.ts'

/** Address of the server, and the process whose CPU time is measured. */
export interface Target {
  readonly host: string
  readonly port: number
  /** With TLS: the certificate of the authority behind the server's certificate, in PEM. */
  readonly ca?: string | undefined
  readonly serverPid?: number
}

export interface Usage {
  /** Share of one processor that the load itself used. Near 1, the load was the bottleneck. */
  readonly generatorBusy: number
  /** The same for all threads of the server; 2 means two processors. NaN if its process is unknown. */
  readonly serverBusy: number
}

/** Measures the CPU time of this process and of the server between `begin` and `end`. */
export class Meter {
  readonly #serverPid: number | undefined
  #beginMs = 0
  #own = process.cpuUsage()
  #serverMs = 0

  constructor(serverPid: number | undefined) {
    this.#serverPid = serverPid
  }

  begin(): void {
    this.#serverMs = this.#server()
    this.#own = process.cpuUsage()
    this.#beginMs = performance.now()
  }

  end(): Usage {
    const elapsedMs = performance.now() - this.#beginMs
    const { user, system } = process.cpuUsage(this.#own)
    return {
      generatorBusy: share((user + system) / 1_000, elapsedMs),
      serverBusy: share(this.#server() - this.#serverMs, elapsedMs),
    }
  }

  #server(): number {
    return this.#serverPid === undefined ? Number.NaN : processorMs(this.#serverPid)
  }
}

function share(part: number, whole: number): number {
  return Math.round((part / whole) * 1_000) / 1_000
}
