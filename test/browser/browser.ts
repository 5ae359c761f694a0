// Drives Chromium over its debugging protocol, with nothing but Node's WebSocket.
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

const startMsMax = 20_000
const waitMsMax = 10_000

/** The command for Chromium on this machine, if there is one. */
export const chromium: string | undefined = ['chromium', 'chromium-browser', 'google-chrome'].find(
  (name) => spawnSync(name, ['--version'], { stdio: 'ignore' }).status === 0,
)

export interface Screen {
  readonly width: number
  readonly height: number
  readonly isDark?: boolean
  /** Pixels of the picture for one of the page. */
  readonly scale?: number
}

interface Message {
  readonly id?: number
  readonly method?: string
  readonly params?: Record<string, unknown>
  readonly result?: unknown
  readonly error?: { readonly message: string }
}

/** One tab of a browser of its own, which forgets everything when it closes. */
export class BrowserTab {
  /** Texts of errors, warnings and refused requests. */
  readonly complaints: string[] = []
  /** Every address that the page has loaded, with the size of the answer. */
  readonly loaded: Map<string, number> = new Map()
  readonly #process: ChildProcess
  readonly #profile: string
  readonly #socket: WebSocket
  readonly #waiting = new Map<number, PromiseWithResolvers<unknown>>()
  readonly #urls = new Map<string, string>()
  #lastId = 0

  private constructor(process: ChildProcess, profile: string, socket: WebSocket) {
    this.#process = process
    this.#profile = profile
    this.#socket = socket
    socket.addEventListener('message', ({ data }) => this.#receive(JSON.parse(String(data))))
  }

  static async open(command: string): Promise<BrowserTab> {
    const profile = mkdtempSync(join(tmpdir(), 'quorate-browser-'))
    const flags = [
      '--headless=new',
      '--no-sandbox',
      '--disable-gpu',
      '--disable-dev-shm-usage',
      '--disable-background-networking',
      '--disable-component-update',
      '--no-first-run',
      '--hide-scrollbars',
      '--remote-debugging-port=0',
      `--user-data-dir=${profile}`,
    ]
    const browser = spawn(command, [...flags, 'about:blank'], {
      stdio: ['ignore', 'ignore', 'pipe'],
      detached: true,
    })
    const port = await portOf(browser)
    const targets = (await (await fetch(`http://127.0.0.1:${port}/json/list`)).json()) as {
      type: string
      webSocketDebuggerUrl: string
    }[]
    const socket = new WebSocket(targets.find(({ type }) => type === 'page')?.webSocketDebuggerUrl ?? '')
    await new Promise((resolve, reject) => {
      socket.addEventListener('open', resolve)
      socket.addEventListener('error', reject)
    })
    const tab = new BrowserTab(browser, profile, socket)
    for (const domain of ['Page', 'Runtime', 'Network', 'Log']) await tab.send(`${domain}.enable`)
    return tab
  }

  async close(): Promise<void> {
    const ended = new Promise((resolve) => this.#process.once('exit', resolve))
    this.#socket.close()
    if (this.#process.pid !== undefined) process.kill(-this.#process.pid, 'SIGKILL')
    await ended
    rmSync(this.#profile, { recursive: true, force: true, maxRetries: 5 })
  }

  async show({ width, height, isDark = false, scale = 1 }: Screen): Promise<void> {
    const metrics = { width, height, deviceScaleFactor: scale, mobile: width < 600 }
    await this.send('Emulation.setDeviceMetricsOverride', metrics)
    const features = [{ name: 'prefers-color-scheme', value: isDark ? 'dark' : 'light' }]
    await this.send('Emulation.setEmulatedMedia', { features })
  }

  async go(url: string): Promise<void> {
    await this.send('Page.navigate', { url })
  }

  /** The value of a JavaScript expression in the page. */
  async read<T>(expression: string): Promise<T> {
    const answer = (await this.send('Runtime.evaluate', {
      expression,
      returnByValue: true,
      awaitPromise: true,
    })) as {
      result: { value: T }
      exceptionDetails?: { exception?: { description?: string } }
    }
    const { exceptionDetails: thrown } = answer
    if (thrown !== undefined) throw new Error(thrown.exception?.description ?? `${expression} failed`)
    return answer.result.value
  }

  /** Waits until an expression in the page is true. */
  async until(expression: string, limitMs: number = waitMsMax): Promise<void> {
    const endMs = performance.now() + limitMs
    while (!(await this.read<boolean>(`Boolean(${expression})`).catch(() => false))) {
      if (performance.now() > endMs) {
        const text = await this.read<string>('document.body.innerText')
        throw new Error(`not true within ${limitMs} ms: ${expression}\nThe page shows:\n${text}`)
      }
      await sleep(30)
    }
  }

  /** Waits until the page shows a text. */
  async sees(text: string, limitMs: number = waitMsMax): Promise<void> {
    await this.until(`document.body.innerText.includes(${JSON.stringify(text)})`, limitMs)
  }

  /** Waits until the page reports no problem. It reports for a minute that a member was busy, as one can be beside a browser. */
  seesHealthyCluster(): Promise<void> {
    return this.sees('All 3 members work', 60_000 + 3 * waitMsMax)
  }

  /** Presses a key such as "Tab", "ArrowDown" or "Enter". */
  async press(key: string): Promise<void> {
    const codes: Record<string, number> = {
      Tab: 9,
      Enter: 13,
      ArrowLeft: 37,
      ArrowUp: 38,
      ArrowRight: 39,
      ArrowDown: 40,
    }
    const event = {
      key,
      code: key,
      windowsVirtualKeyCode: codes[key],
      ...(key === 'Enter' && { text: '\r' }),
    }
    await this.send('Input.dispatchKeyEvent', { type: 'keyDown', ...event })
    await this.send('Input.dispatchKeyEvent', { type: 'keyUp', ...event })
  }

  async type(text: string): Promise<void> {
    await this.send('Input.insertText', { text })
  }

  /** A picture as PNG. */
  async picture(isWholePage = false): Promise<Buffer> {
    const options = { format: 'png', captureBeyondViewport: isWholePage }
    const { data } = (await this.send('Page.captureScreenshot', options)) as { data: string }
    return Buffer.from(data, 'base64')
  }

  send(method: string, params: Record<string, unknown> = {}): Promise<unknown> {
    const id = ++this.#lastId
    const answer = Promise.withResolvers<unknown>()
    this.#waiting.set(id, answer)
    this.#socket.send(JSON.stringify({ id, method, params }))
    return answer.promise
  }

  #receive({ id, method, params = {}, result, error }: Message): void {
    if (id !== undefined) {
      const answer = this.#waiting.get(id)
      this.#waiting.delete(id)
      if (error === undefined) answer?.resolve(result)
      else answer?.reject(new Error(error.message))
      return
    }
    if (
      method === 'Log.entryAdded' ||
      method === 'Runtime.exceptionThrown' ||
      method === 'Runtime.consoleAPICalled'
    ) {
      this.complaints.push(JSON.stringify(params))
    }
    const request = String(params.requestId)
    if (method === 'Network.requestWillBeSent') {
      this.#urls.set(request, (params.request as { url: string }).url)
    } else if (method === 'Network.loadingFinished') {
      this.loaded.set(this.#urls.get(request) ?? request, Number(params.encodedDataLength))
    }
  }
}

/** Chromium prints the address of its debugging port. */
function portOf(browser: ChildProcess): Promise<string> {
  return new Promise((resolve, reject) => {
    let output = ''
    const timer = setTimeout(() => reject(new Error(`Chromium did not start:\n${output}`)), startMsMax)
    browser.stderr?.on('data', (chunk: Buffer) => {
      output += chunk
      const port = /DevTools listening on ws:\/\/127\.0\.0\.1:(\d+)/.exec(output)?.[1]
      if (port === undefined) return
      clearTimeout(timer)
      resolve(port)
    })
  })
}
