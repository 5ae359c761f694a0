import { type ComponentChild, h } from 'preact'
import type { RedisDatabases, RedisSlowLog } from '../redis-data.ts'
import type { Address } from './address.ts'
import { RequestError } from './api.ts'
import { fromBase64, nameOf, toAddress } from './bytes.ts'
import type { HistoryWatch } from './history-watch.ts'
import { activityView, slowLogView } from './redis-activity-view.ts'
import { orError, readDatabases, readSlowLog, searchRedis } from './redis-api.ts'
import { filterView, type ListState, listView } from './redis-list-view.ts'
import { RedisPages } from './redis-pages.ts'
import {
  databaseText,
  folderOf,
  linkTo,
  type Place,
  parentOf,
  placeOf,
  wholeDatabase,
} from './redis-place.ts'
import { type Order, RedisScan } from './redis-scan.ts'
import { typeTexts, valueView } from './redis-value-view.ts'
import type { Finder, Screen, Shell } from './screen.ts'

const typingMs = 300

const finder: Finder = {
  title: 'Redis keys',
  async find(text, from, signal) {
    const { keys, next, gap } = await searchRedis(text, from ?? '', signal)
    const items = keys.map(({ database, key: base64, type }) => {
      const key = fromBase64(base64)
      const href = linkTo({ ...wholeDatabase(database), folder: parentOf(key), key })
      return { name: nameOf(key), href, note: `${typeTexts[type]} · ${databaseText(database).toLowerCase()}` }
    })
    return { items, ...(next !== undefined && { next }), ...(gap !== undefined && { gap }) }
  },
}

/** The keys of the Redis databases, their activity, and the slow log. Only the open key is polled: a scan costs too much. */
export class RedisScreen implements Screen {
  readonly words = ['redis', 'redis-activity', 'redis-slow'] as const
  readonly title = 'Redis'
  readonly pollMs = 3_000
  readonly finder: Finder = finder
  readonly #shell: Shell
  readonly #history: HistoryWatch
  /** The first word of the open address. Empty while another screen is open. */
  #word = ''
  #place = wholeDatabase('0')
  #databases: RedisDatabases | RequestError | undefined
  #slowLog: RedisSlowLog | RequestError | undefined
  #scan: RedisScan | undefined
  #pages: RedisPages | undefined
  #order: Order = 'name'
  #typed = ''
  #typingTimer: number | undefined

  constructor(shell: Shell, history: HistoryWatch) {
    this.#shell = shell
    this.#history = history
  }

  open(address: Address): void {
    const isNew = address.word !== this.#word
    this.#word = address.word
    clearTimeout(this.#typingTimer)
    if (isNew || placeOf(address).database !== this.#place.database) void this.#readDatabases()
    if (address.word !== 'redis') void this.poll()
    else {
      this.#typed = placeOf(address).text
      this.#show(placeOf(address))
    }
  }

  close(): void {
    clearTimeout(this.#typingTimer)
    this.#scan?.stop()
    this.#word = ''
    this.#scan = undefined
    this.#pages = undefined
  }

  async poll(): Promise<void> {
    if (this.#word === 'redis') await this.#pages?.refresh()
    else await Promise.all([this.#history.poll(), this.#word === 'redis-slow' && this.#readSlowLog()])
    this.#shell.render()
  }

  refresh(): void {
    void this.#readDatabases()
    if (this.#word === 'redis') this.#startScan()
    void this.poll()
  }

  error(): RequestError | undefined {
    const own = this.#word === 'redis' ? [this.#scan?.error, this.#pages?.error] : [this.#slowLog]
    return [this.#databases, ...own].find(
      (result): result is RequestError => result instanceof RequestError && result.kind === 'login',
    )
  }

  view(): ComponentChild {
    const tab = (word: string, href: string, text: string): ComponentChild =>
      h('a', { href, 'aria-current': word === this.#word ? 'page' : undefined }, text)
    const known = this.#databases instanceof RequestError ? undefined : this.#databases
    return [
      h(
        'nav',
        { class: 'redis-tabs', 'aria-label': 'Redis' },
        tab('redis', linkTo(this.#place), 'Keys'),
        tab('redis-activity', '#redis-activity', 'Activity'),
        tab('redis-slow', '#redis-slow', 'Slow log'),
      ),
      this.#word === 'redis-activity' && activityView(this.#history, known),
      this.#word === 'redis-slow' && slowLogView(this.#slowLog, this.#history),
      this.#word === 'redis' && this.#scan !== undefined && this.#keysView(this.#scan, known),
    ]
  }

  #keysView(scan: RedisScan, known: RedisDatabases | undefined): ComponentChild {
    const place = this.#place
    const state: ListState = {
      place,
      scan,
      databases: known?.databases ?? [],
      order: this.#order,
      typed: this.#typed,
      type: (text) => this.#type(text),
      sort: (order) => {
        this.#order = order
        this.#shell.render()
      },
      refresh: () => this.refresh(),
    }
    const hint = 'Choose a key to see its value. Looking does not count as a use.'
    return h(
      'div',
      { class: this.#pages === undefined ? undefined : 'with-key' },
      filterView(state),
      h(
        'div',
        { class: 'panes' },
        listView(state),
        this.#pages === undefined
          ? h('p', { class: 'key-pane quiet-text nothing' }, hint)
          : valueView(this.#pages, linkTo({ ...place, key: undefined })),
      ),
    )
  }

  #show(place: Place): void {
    const { database, key } = place
    const filterOf = (one: Place): string => linkTo({ ...one, key: undefined })
    this.#place = place
    if (this.#scan === undefined || filterOf(this.#scan.filter) !== filterOf(place)) this.#startScan()
    const shown = this.#pages
    if (key !== undefined && shown?.database === database && toAddress(shown.key) === toAddress(key)) return
    this.#pages = key && new RedisPages(database, key, this.#shell.render)
    void this.#pages?.refresh()
  }

  #startScan(): void {
    this.#scan?.stop()
    this.#scan = new RedisScan(this.#place, this.#shell.render)
    void this.#scan.goOn()
  }

  #type(text: string): void {
    this.#typed = text
    clearTimeout(this.#typingTimer)
    this.#typingTimer = setTimeout(() => {
      this.#show({ ...this.#place, text, folder: folderOf(text) })
      this.#shell.replaceAddress(linkTo(this.#place))
    }, typingMs)
  }

  async #readDatabases(): Promise<void> {
    this.#databases = await orError(readDatabases())
    this.#shell.render()
  }

  async #readSlowLog(): Promise<void> {
    this.#slowLog = await orError(readSlowLog())
    this.#shell.render()
  }
}
