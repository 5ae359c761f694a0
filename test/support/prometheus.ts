// A real Prometheus with the files of packaging/monitoring, but for the addresses and the intervals. It must be in the PATH.
import assert from 'node:assert/strict'
import { readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { parse, stringify } from 'yaml'
import { Program, temporaryDirectory } from '../processes/harness.ts'
import { freePorts } from './ports.ts'

interface PrometheusOptions {
  /** Each is host:port. */
  readonly targets: readonly string[]
  readonly scrapeSeconds: number
  /** Replaces the delay of each alert that has one. Default: they stay. */
  readonly delay?: string
}

interface Sample {
  readonly metric: Readonly<Record<string, string>>
  readonly value: readonly [number, string]
}

const folder = join(import.meta.dirname, '../../packaging/monitoring')

export class Prometheus {
  readonly #directory: string
  readonly #address: string
  #targets: readonly string[] = []

  static async start(
    t: TestContext,
    { targets, scrapeSeconds, delay }: PrometheusOptions,
  ): Promise<Prometheus> {
    const directory = temporaryDirectory(t)
    const address = `127.0.0.1:${(await freePorts(1))[0]}`
    const prometheus = new Prometheus(directory, address)
    prometheus.targets = targets
    const config = parse(readFileSync(join(folder, 'prometheus.yaml'), 'utf8'))
    Object.assign(config.scrape_configs[0], {
      scrape_interval: `${scrapeSeconds}s`,
      static_configs: [],
      file_sd_configs: [{ files: ['targets.json'] }],
    })
    writeFileSync(
      join(directory, 'prometheus.yaml'),
      stringify({ ...config, global: { evaluation_interval: '2s' } }),
    )
    const rules = readFileSync(join(folder, 'alerts.yaml'), 'utf8')
    writeFileSync(
      join(directory, 'alerts.yaml'),
      delay ? rules.replace(/ for: \w+/g, ` for: ${delay}`) : rules,
    )
    const flags = [
      `--config.file=${directory}/prometheus.yaml`,
      `--storage.tsdb.path=${directory}/data`,
      `--web.listen-address=${address}`,
      '--web.enable-admin-api',
    ]
    const program = new Program(['prometheus', ...flags], { environment: process.env })
    t.after(() => program.kill())
    await program.printed('ready to receive web requests')
    t.after(() =>
      assert.doesNotMatch(program.stderr, /Evaluating rule failed|Expanding alert template failed/),
    )
    return prometheus
  }

  private constructor(directory: string, address: string) {
    this.#directory = directory
    this.#address = address
  }

  get targets(): readonly string[] {
    return this.#targets
  }

  set targets(targets: readonly string[]) {
    const file = join(this.#directory, 'targets.json')
    this.#targets = targets
    writeFileSync(`${file}.next`, JSON.stringify([{ targets }]))
    renameSync(`${file}.next`, file)
  }

  async query(query: string): Promise<readonly Sample[]> {
    return (await this.#get<{ result: Sample[] }>(`query?${new URLSearchParams({ query })}`)).result
  }

  /** Those that fire, and those that wait for their delay. */
  async alerts(): Promise<{ readonly name: string; readonly summary: string }[]> {
    const { alerts } = await this.#get<{
      alerts: { labels: { alertname: string }; annotations: { summary: string } }[]
    }>('alerts')
    return alerts.map(({ labels, annotations }) => ({ name: labels.alertname, summary: annotations.summary }))
  }

  /** Whether the rules have seen two samples of each target. Before that, the lack of alerts says nothing. */
  async hasEvaluatedAll(): Promise<boolean> {
    return (await this.query('sum_over_time(up[1m] offset 3s) >= 2')).length === this.#targets.length
  }

  /** Deletes all samples, as if they were too old for any rule. */
  async forget(): Promise<void> {
    const all = new URLSearchParams({ 'match[]': '{__name__=~".+"}' })
    const url = `http://${this.#address}/api/v1/admin/tsdb/delete_series?${all}`
    assert.equal((await fetch(url, { method: 'POST' })).status, 204)
  }

  async #get<Data>(path: string): Promise<Data> {
    const response = await fetch(`http://${this.#address}/api/v1/${path}`)
    const { data, error } = (await response.json()) as { data?: Data; error?: string }
    assert.ok(data, `${path}: ${error}`)
    return data
  }
}
