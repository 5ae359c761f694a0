// The data directory of a node on an ext4 image in memory, so that a power cut can take everything that was not synced.
import { cpSync, mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { Image } from '../kernel/image.ts'
import { memoryDirectory } from '../kernel/lab.ts'

const imageBytes = 512 * 1024 * 1024

export class NodeDisk {
  readonly #dataDirectory: string
  readonly #directory: string
  readonly #image: Image
  readonly #onExit = (): void => this.close(false)

  /** The node must not have started. */
  constructor(dataDirectory: string) {
    this.#dataDirectory = dataDirectory
    process.on('exit', this.#onExit)
    this.#directory = mkdtempSync(join(memoryDirectory(), 'quorate-disk-'))
    const makeDirectory = (name: string): string => {
      const path = join(this.#directory, name)
      mkdirSync(path)
      return path
    }
    this.#image = Image.make({ makeDirectory, onEnd: () => undefined }, 'disk', imageBytes)
    this.#image.mount()
    const inside = join(this.#image.mountPoint, 'data')
    mkdirSync(inside)
    symlinkSync(inside, dataDirectory)
  }

  /** Loses what was not synced. The process must have ended. Nothing else happens meanwhile, so the node cannot be started. */
  cutPower(): void {
    const copy = `${this.#image.path}.copy`
    this.#image.copyTo(copy)
    this.#image.unmount()
    renameSync(copy, this.#image.path)
    this.#image.mount()
  }

  /** The process must have ended. Copies the data to where it seemed to be, or removes it. */
  close(keepData: boolean): void {
    process.off('exit', this.#onExit)
    rmSync(this.#dataDirectory, { force: true })
    if (keepData) cpSync(join(this.#image.mountPoint, 'data'), this.#dataDirectory, { recursive: true })
    this.#image.unmount()
    rmSync(this.#directory, { recursive: true, force: true })
  }
}
