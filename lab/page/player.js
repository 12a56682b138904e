// The playhead, and everything that depends on it.
import { drawActions } from './actions.js'
import { drawDiagram, moveDiagram } from './diagram.js'
import { $, fill } from './dom.js'
import { drawPanels } from './panels.js'
import { drawStage, moveStage } from './stage.js'
import { t } from './strings.js'
import { inFlight } from './types.js'

/** @import { Film, Selection } from './types.js' */

const frameMs = 750 // at normal speed
const stepMs = 300
const scrub = /** @type {HTMLInputElement} */ ($('scrub'))
const speed = /** @type {HTMLSelectElement} */ ($('speed'))
const still = matchMedia('(prefers-reduced-motion: reduce)')

export class Player {
  /** @type {Film | undefined} */
  film
  /** @type {Selection} */
  selected = null
  last = 0 // the last frame that may be shown
  position = 0 // in frames; between two while messages move
  target = 0
  playing = false
  #drawn = -1
  #ticking = false
  #tabbed = false // the user has moved the focus with Tab, and has not used that control yet

  /** @param {{act(statements: string[]): void, moved(): void, rest(): void, beyond(play: boolean): void}} on */
  constructor(on) {
    this.on = on
    $('play').onclick = () => this.toggle()
    $('back').onclick = () => this.step(-1)
    $('forward').onclick = () => this.step(1)
    scrub.oninput = () => this.seek(scrub.valueAsNumber)
    new ResizeObserver(() => this.draw()).observe($('time'))
    addEventListener('click', () => { this.#tabbed = false }, { capture: true })
    addEventListener('keydown', event => {
      if (event.key === 'Tab' || event.key === 'Enter') this.#tabbed = event.key === 'Tab'
      const within = (/** @type {string} */ selector) => event.target instanceof Element && event.target.closest(selector)
      if (event.altKey || event.ctrlKey || event.metaKey || within('textarea, select, dialog')) return
      const pressesControl = this.#tabbed && within('button, [role=button], input[type=checkbox], summary')
      const action = {
        ' ': !pressesControl && (() => this.toggle()),
        ArrowLeft: () => this.step(-1),
        ArrowRight: () => this.step(1),
        Home: () => this.seek(0),
        End: () => this.seek(this.last),
        Escape: () => this.select(null),
      }[event.key]
      if (!action) return
      event.preventDefault()
      event.stopPropagation()
      action()
    }, { capture: true })
  }

  get frame() {
    return Math.round(this.position)
  }

  /**
   * @param {Film} film
   * @param {number} last
   * @param {number} frame
   */
  load(film, last, frame) {
    Object.assign(this, { film, last, playing: false })
    if (typeof this.selected !== 'string') this.selected = null
    this.position = this.target = Math.max(0, Math.min(last, frame))
    this.draw()
  }

  /** @param {number} frame */
  seek(frame) {
    if (this.film) this.load(this.film, this.last, frame)
    this.on.rest()
  }

  /** @param {number} frames */
  step(frames) {
    const from = this.playing ? this.frame : this.target
    if (from + frames > this.last) this.on.beyond(false)
    else this.#move(Math.max(0, from + frames), false)
  }

  toggle() {
    if (this.playing) this.#move(this.frame, false)
    else if (this.target >= this.last) this.on.beyond(true)
    else this.play()
  }

  play() {
    this.#move(this.last, true)
  }

  /** @param {Selection} what */
  select(what) {
    this.selected = what
    if (what && typeof what !== 'string') this.#move(this.frame, false)
    this.draw()
  }

  /** @type {(target: number, playing: boolean) => void} */
  #move(target, playing) {
    Object.assign(this, { target, playing })
    this.#drawButton()
    if (this.#ticking) return
    this.#ticking = true
    let before = performance.now()
    const tick = () => {
      const now = performance.now()
      const distance = this.target - this.position
      const frames = Math.min(250, now - before) * (this.playing ? Number(speed.value) / frameMs : Math.max(1, Math.abs(distance)) / stepMs)
      before = now
      this.position = frames >= Math.abs(distance) ? this.target : this.position + Math.sign(distance) * frames
      if (this.frame === this.#drawn) this.#animate()
      else this.draw()
      if (this.position !== this.target) return void requestAnimationFrame(tick)
      this.#ticking = this.playing = false
      this.#drawButton()
      this.on.rest()
    }
    requestAnimationFrame(tick)
  }

  #drawButton() {
    $('play').classList.toggle('playing', this.playing)
    $('play').ariaLabel = $('play').title = t(this.playing ? 'pause' : 'play')
  }

  #animate() {
    const position = still.matches ? this.frame : this.position
    moveStage(position)
    moveDiagram(position)
  }

  draw() {
    const { film, frame } = this
    if (!film) return
    if (this.selected && typeof this.selected !== 'string' && !inFlight(this.selected, frame)) this.selected = null
    this.#drawn = frame
    drawDiagram(film, frame, this.last, to => this.seek(to))
    drawStage(film, frame, this.selected, what => this.select(what))
    drawActions(film, frame, this.selected, this.on.act)
    drawPanels(film, frame)
    Object.assign(scrub, { max: this.last, value: frame })
    fill($('clock'), film.trace ? `${frame + 1} / ${film.frames.length}` : (film.frames[frame].at / 1000).toFixed(1) + ' ms')
    this.#drawButton()
    this.#animate()
    this.on.moved()
  }
}
