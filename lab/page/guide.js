// The side panel: a lesson's current step, or the script of a free run.
import { $, button, fill, html, rich } from './dom.js'
import { box, notes } from './editor.js'
import { local, t } from './strings.js'

/** @import { Film, Lesson } from './types.js' */

/**
 * @typedef {object} Progress
 * @property {number} step
 * @property {'predict' | 'watch' | 'explain'} stage
 * @property {number} answer the choice that the student made, or -1
 */

/**
 * @param {Lesson} lesson
 * @param {string} place where the lesson stands in the course
 * @param {Progress} progress
 * @param {{watch(answer: number): void, skip(): void, go(step: number): void, leave(): void, next?: () => void, mend?: () => void}} on
 */
export function drawLesson(lesson, place, { step: index, stage, answer }, on) {
  const step = lesson.steps[index]
  const explained = stage === 'explain'
  const final = index === lesson.steps.length - 1
  const choices = (step.choices ?? []).map((choice, i) => {
    const look = explained && choice.right ? 'right' : i !== answer ? '' : explained ? 'wrong' : 'picked'
    const mark = { right: '✓ ', wrong: '✕ ' }[String(look)] ?? ''
    return Object.assign(button('choice' + i, 'choice ' + look, () => on.watch(i), mark, ...rich(local(choice.text))), { disabled: stage !== 'predict' })
  })
  const verdict = step.choices?.[answer] && html('b', '', t(step.choices[answer].right ? 'right' : 'notQuite') + ' ')
  const then = explained && step.then.en && html('p', 'then', verdict, ...rich(local(step.then)))
  const prose = html('div', 'prose',
    html('p', '', ...rich(local(step.say))), step.ask.en && html('p', 'ask', ...rich(local(step.ask))), ...choices, then,
    explained && step.failed && html('details', '', html('summary', 'warning', t('claimFails', step.failed.join('; '))), ...step.facts.map(fact => html('div', '', html('code', '', fact)))))
  let onward = button('onward', 'primary', () => on.go(index + 1), t('next'))
  if (stage === 'predict') onward = button('onward', 'primary', () => on.watch(-1), t('showMe'))
  else if (stage === 'watch') onward = button('onward', 'primary', on.skip, t('skip'))
  else if (final) onward = button('onward', 'primary', on.next ?? on.leave, t(on.next ? 'nextLesson' : 'freePlay'))
  const focused = $('guide').contains(document.activeElement)
  fill($('guide'),
    html('p', 'eyebrow', place), html('h1', '', local(lesson.title)),
    html('div', 'progress', ...lesson.steps.map((_, i) => html('i', i <= index ? 'past' : ''))), prose,
    html('footer', 'row',
      index > 0 && button('previous', '', () => on.go(index - 1), t('previous')),
      final && explained && on.mend ? button('mend', '', on.mend, t('withRule')) : button('leave', '', on.leave, t('playFromHere')), onward))
  Object.assign($('guide').dataset, { stage, step: index + 1, steps: lesson.steps.length })
  if (focused) (stage === 'predict' && choices[0] ? choices[0] : onward).focus({ preventScroll: true })
  if (then) prose.scrollTop = prose.scrollHeight
}

/**
 * @param {Film} film
 * @param {string} explanation of this run, if a lesson has one
 * @param {{open(text: string): void, save(): void, back?: () => void}} on
 */
export function drawRun(film, explanation, on) {
  fill($('guide'),
    html('p', 'eyebrow', t('freePlay')), html('h1', '', t('yourRun')),
    html('div', 'prose',
      explanation ? html('p', 'then', ...rich(explanation)) : html('p', '', t(film.trace ? 'traceAbout' : 'freeAbout')),
      film.frames.some(f => f.events?.some(e => e.kind === 'deviates')) && html('p', 'warning', t('did.deviates')),
      film.disabled && html('p', 'warning', t('turnedOff', film.disabled.map(rule => t('off.' + rule)).join('; '))),
      notes,
      Object.assign(html('label', '', t(film.trace ? 'trace' : 'script')), { htmlFor: 'script' }), box,
      html('p', 'hash', t('hash') + ' ', Object.assign(html('code', '', film.hash), { id: 'hash' }))),
    html('footer', 'row',
      on.back && button('lesson', '', on.back, t('backToLesson')),
      button('run', '', () => on.open(box.value), t('runScript')), button('save', 'primary', on.save, t('save'))))
  $('guide').dataset.stage = 'free'
  box.scrollTop = box.scrollHeight
}
