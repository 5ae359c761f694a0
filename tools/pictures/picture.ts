// Draws the pictures of docs/patterns from their descriptions in pictures.txt there. `npm run tool -- pictures` writes them.
//
//   # NAME                    begins the picture NAME.svg
//   alt SENTENCE              what a reader who does not see the picture should know
//   row LABEL | CELLS         a log or a row of values. `/` between cells leaves a gap. A cell is plain text, or begins with
//                             `+` committed, `~` not safe yet, `-` removed, `!` wrong; `_` is an empty place
//   mark N TEXT               a pointer below the last row, to the end of its first N cells
//   lanes NAME, NAME, ...     begins a story: time goes down, and each participant has a lane
//   A > B: TEXT               a message
//   A x B: TEXT               a message that is lost
//   A = TEXT                  what A does or knows
//   A ! TEXT                  a failure of A, or its mistake
//   note TEXT                 a line of text
//
// All pictures have one width, so that their text is readable on a phone. They bring their own background, and follow the
// colour scheme of the reader.

const width = 440
const margin = 14
const textHeight = 19
const cellHeight = 28
const labelWidth = 92
const cellWidthMax = 52
const gapWidth = 12
/** Average width of a character, for wrapping and for boxes around text. */
const characterWidth = 7.4

const style = `
  .card { fill: #ffffff; stroke: #d0d7de }
  text { font: 14px system-ui, -apple-system, "Segoe UI", "Noto Sans", sans-serif; fill: #1f2328; text-anchor: middle }
  .left { text-anchor: start }
  .name { font-weight: 600 }
  .soft { fill: #59636e }
  .halo { stroke: #ffffff; stroke-width: 5px; paint-order: stroke; stroke-linejoin: round }
  .lane, .pointer { stroke: #afb8c1; fill: none }
  .arrow { stroke: #0969da; stroke-width: 1.6; fill: none }
  .tip { fill: #0969da }
  .lost { stroke: #cf222e; stroke-width: 1.6; fill: none }
  .plain { fill: #f6f8fa; stroke: #8c959f }
  .safe { fill: #ddf4ff; stroke: #0969da }
  .open { fill: #ffffff; stroke: #8c959f; stroke-dasharray: 4 3 }
  .gone { fill: none; stroke: #d0d7de; stroke-dasharray: 2 3 }
  .wrong { fill: #ffebe9; stroke: #cf222e }
  @media (prefers-color-scheme: dark) {
    .card { fill: #0d1117; stroke: #3d444d }
    text { fill: #f0f6fc }
    .soft { fill: #9198a1 }
    .halo { stroke: #0d1117 }
    .lane, .pointer { stroke: #656c76 }
    .arrow { stroke: #4493f8 }
    .tip { fill: #4493f8 }
    .lost { stroke: #f85149 }
    .plain { fill: #212830; stroke: #656c76 }
    .safe { fill: #12325c; stroke: #4493f8 }
    .open { fill: #0d1117; stroke: #9198a1 }
    .gone { stroke: #3d444d }
    .wrong { fill: #4d1a1c; stroke: #f85149 }
  }`

const cellStyles: Readonly<Record<string, string>> = { '+': 'safe', '~': 'open', '-': 'gone', '!': 'wrong' }

/** The SVG text of each picture, by name. Throws on a line that it does not understand. */
export function drawPictures(descriptions: string): Map<string, string> {
  const pictures = new Map<string, string>()
  for (const part of descriptions.split(/^# /m).slice(1)) {
    const [name = '', ...lines] = part.split('\n')
    pictures.set(
      name,
      new Picture(
        name,
        lines.filter((line) => line.trim() !== ''),
      ).svg(),
    )
  }
  return pictures
}

interface Row {
  /** Horizontal position of the end of the first N cells. */
  readonly ends: readonly number[]
}

class Picture {
  readonly #name: string
  readonly #elements: string[] = []
  /** One width for all rows, so that their cells stand below each other. */
  readonly #cellWidth: number
  #alt = ''
  #y = margin
  #row: Row = { ends: [] }
  #lanes: { readonly name: string; readonly x: number }[] = []
  #lanesTop = 0

  constructor(name: string, lines: readonly string[]) {
    this.#name = name
    const rows = lines.filter((line) => line.startsWith('row ')).map(cellsOf)
    const widths = rows.map((cells) => {
      const gaps = cells.filter((cell) => cell === '/').length
      return (width - 2 * margin - labelWidth - gaps * gapWidth) / (cells.length - gaps)
    })
    this.#cellWidth = Math.floor(Math.min(cellWidthMax, ...widths))
    for (const line of lines) this.#draw(line)
    this.#endLanes()
  }

  svg(): string {
    if (this.#alt === '') throw new Error(`${this.#name}: a picture needs a line that begins with alt`)
    const height = this.#y + margin
    return [
      `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}" height="${height}" role="img">`,
      `<title>${escaped(this.#alt)}</title>`,
      `<style>${style}\n</style>`,
      `<rect class="card" x="0.5" y="0.5" width="${width - 1}" height="${height - 1}" rx="8"/>`,
      ...this.#elements,
      '</svg>\n',
    ].join('\n')
  }

  #draw(line: string): void {
    const [, word = '', rest = ''] = /^(\w+) (.*)$/.exec(line) ?? []
    if (word === 'alt') this.#alt = rest
    else if (word === 'row') this.#drawRow(rest)
    else if (word === 'mark') this.#drawMark(rest)
    else if (word === 'lanes') this.#beginLanes(rest.split(', '))
    else if (word === 'note') this.#drawNote(rest)
    else this.#drawStep(line)
  }

  // ---- rows ----

  #drawRow(text: string): void {
    this.#endLanes()
    const [label = ''] = text.split(' | ')
    const cellWidth = this.#cellWidth
    this.#text({ x: margin, y: this.#y + 19, text: label, kind: 'left name' })
    const ends = [margin + labelWidth]
    let x = margin + labelWidth
    for (const cell of cellsOf(text)) {
      if (cell === '/') {
        x += gapWidth
        continue
      }
      if (cell !== '_') this.#drawCell(cell, x)
      x += cellWidth
      ends.push(x)
    }
    this.#row = { ends }
    this.#y += cellHeight + 10
  }

  #drawCell(cell: string, x: number): void {
    const cellWidth = this.#cellWidth
    const kind = cellStyles[cell[0] ?? '']
    const text = kind === undefined ? cell : cell.slice(1)
    this.#box({ x: x + 1, y: this.#y, width: cellWidth - 2, height: cellHeight, kind: kind ?? 'plain' })
    const isGone = kind === 'gone'
    this.#text({ x: x + cellWidth / 2, y: this.#y + 19, text, kind: isGone ? 'soft' : '' })
  }

  #drawMark(text: string): void {
    const [, count = '', label = ''] = /^(\d+) (.+)$/.exec(text) ?? []
    const x = this.#row.ends[Number(count)]
    if (x === undefined) throw new Error(`${this.#name}: the row has no end of ${count} cells`)
    const top = this.#y - 8
    this.#elements.push(`<path class="arrow" d="M${x} ${top}v14"/>`)
    this.#elements.push(`<path class="tip" d="M${x} ${top - 3}l-5 8h10z"/>`)
    const half = (label.length * characterWidth) / 2
    const center = Math.max(margin + half, Math.min(width - margin - half, x))
    this.#text({ x: center, y: this.#y + 21, text: label, kind: 'halo' })
    this.#y += 32
  }

  #drawNote(text: string): void {
    this.#endLanes()
    for (const line of wrapped(text, width - 2 * margin)) {
      this.#text({ x: width / 2, y: this.#y + 14, text: line, kind: 'soft halo' })
      this.#y += textHeight
    }
    this.#y += 7
  }

  // ---- stories ----

  #beginLanes(names: readonly string[]): void {
    this.#endLanes()
    const distance = (width - 2 * margin) / names.length
    this.#lanes = names.map((name, i) => ({ name, x: Math.round(margin + distance * (i + 0.5)) }))
    for (const { name, x } of this.#lanes) this.#text({ x, y: this.#y + 14, text: name, kind: 'name' })
    this.#y += textHeight + 6
    this.#lanesTop = this.#elements.length
    this.#elements.push(String(this.#y))
  }

  /** Draws the lanes behind everything that happens on them. */
  #endLanes(): void {
    if (this.#lanes.length === 0) return
    const top = Number(this.#elements[this.#lanesTop])
    const lines = this.#lanes.map(({ x }) => `M${x} ${top}V${this.#y}`).join('')
    this.#elements[this.#lanesTop] = `<path class="lane" d="${lines}"/>`
    this.#lanes = []
    this.#y += 8
  }

  #drawStep(line: string): void {
    const [, from = '', kind = '', rest = ''] = /^(.+?) ([>x=!]) (.+)$/.exec(line) ?? []
    if (kind === '>' || kind === 'x') {
      const [to = '', ...text] = rest.split(': ')
      this.#drawMessage(this.#lane(from, line), this.#lane(to, line), text.join(': '), kind === 'x')
    } else this.#drawEvent(this.#lane(from, line), rest, kind === '!')
  }

  #lane(name: string, line: string): number {
    const lane = this.#lanes.find((other) => other.name === name)
    if (lane === undefined) throw new Error(`${this.#name}: cannot draw "${line}"`)
    return lane.x
  }

  #drawMessage(from: number, to: number, text: string, isLost: boolean): void {
    const y = this.#y + textHeight + 5
    const direction = Math.sign(to - from)
    const end = isLost ? from + (to - from) * 0.72 : to - direction * 2
    this.#elements.push(
      `<path class="${isLost ? 'lost' : 'arrow'}" d="M${from} ${y}H${end - (isLost ? 0 : direction * 6)}"/>`,
    )
    if (isLost) this.#elements.push(`<path class="lost" d="M${end - 5} ${y - 5}l10 10m0 -10l-10 10"/>`)
    else this.#elements.push(`<path class="tip" d="M${end} ${y}l${-direction * 9} -5v10z"/>`)
    this.#text({ x: this.#within((from + to) / 2, text), y: y - 7, text, kind: 'halo' })
    this.#y = y + 7
  }

  #drawEvent(x: number, text: string, isFailure: boolean): void {
    const boxWidth = text.length * characterWidth + 16
    const center = this.#within(x, `${text}  `)
    this.#box({
      x: center - boxWidth / 2,
      y: this.#y + 5,
      width: boxWidth,
      height: 24,
      kind: isFailure ? 'wrong' : 'plain',
    })
    this.#text({ x: center, y: this.#y + 22, text, kind: '' })
    this.#y += 34
  }

  // ---- elements ----

  /** The centre nearest to `x` at which the text stays within the picture. */
  #within(x: number, text: string): number {
    const half = (text.length * characterWidth) / 2
    return Math.round(Math.max(margin + half, Math.min(width - margin - half, x)))
  }

  #box(box: { x: number; y: number; width: number; height: number; kind: string }): void {
    const place = `x="${box.x}" y="${box.y}" width="${box.width}" height="${box.height}"`
    this.#elements.push(`<rect class="${box.kind}" ${place} rx="4"/>`)
  }

  #text({ x, y, text, kind }: { x: number; y: number; text: string; kind: string }): void {
    const named = kind === '' ? '' : ` class="${kind}"`
    this.#elements.push(`<text${named} x="${x}" y="${y}">${escaped(text)}</text>`)
  }
}

function cellsOf(row: string): string[] {
  return (row.split(' | ')[1] ?? '').trim().split(/\s+/)
}

function wrapped(text: string, room: number): string[] {
  const lines = ['']
  for (const word of text.split(' ')) {
    const line = `${lines.at(-1)} ${word}`.trim()
    if (line.length * (characterWidth - 0.3) > room) lines.push(word)
    else lines[lines.length - 1] = line
  }
  return lines
}

function escaped(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;')
}
