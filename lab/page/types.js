// What the engine returns. internal/study/film and lab/engine/lesson.go document the fields.

/**
 * @typedef {{zxid: string, text: string, state: string, unsynced?: boolean}} Entry
 * @typedef {{name: string, role: string, phase: string, leader: string, vote: string, accepted: number,
 *   current: number, voters: string, paused: boolean, held: boolean, snapshot: string, earlier: number,
 *   log: Entry[]?, znodes: string[]?}} Server
 * @typedef {{name: string, server: string, state: string, waiting: string[]?, lock: string, queued?: boolean,
 *   last: string}} Client
 * @typedef {{from: string, to: string, kind: string, n: number, label: string, text: string, sent: number,
 *   ended: number, late: boolean, lost: boolean}} Message
 * @typedef {{who: string, kind: string, rule: string, args: string[]?}} Happening
 * @typedef {{at: number, servers: number[], clients: number[]?, blocked: string[]?, events: Happening[]?,
 *   checked: number, done: number, resume: string[]?, fixed: boolean}} Frame
 * @typedef {{frame: number, check: string, text: string}} Violation
 * @typedef {{script: string[], frames: Frame[], servers: Server[], clients: Client[], messages: Message[]?,
 *   violations: Violation[]?, disabled: string[]?, unchecked?: string[], trace?: boolean, hash: string}} Film
 * @typedef {Record<string, string>} Prose
 * @typedef {{say: Prose, ask: Prose, choices: {text: Prose, right: boolean}[]?, then: Prose, from: number,
 *   to: number, checks: string[]?, failed: string[]?, facts: string[]}} Step
 * @typedef {{title: Prose, summary: Prose, ruleOn: Prose, steps: Step[]}} Lesson
 * @typedef {string | Message | null} Selection a server or client by name, or a message
 */

/** @type {(film: Film, frame: number) => Server[]} */
export const serversAt = (film, frame) => film.frames[frame].servers.map(i => film.servers[i])

/** @type {(film: Film, frame: number) => Client[]} */
export const clientsAt = (film, frame) => (film.frames[frame].clients ?? []).map(i => film.clients[i])

/** @type {(message: Message, frame: number) => boolean} */
export const inFlight = (message, frame) => message.sent <= frame && (message.ended < 0 || frame < message.ended)

/** A client's name in at most five characters. Generated names differ at their end. */
export const shortName = (/** @type {string} */ name) => name.replace('client ', 'c').replace(/^(..).{2,}(..)$/, '$1…$2')
