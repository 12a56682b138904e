// What the Chromium tests share. Everything started here ends with the test that started it.
import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { chromium } from 'playwright-core'

/** @import { TestContext } from 'node:test' */
/** @import { Page } from 'playwright-core' */

const binary = fileURLToPath(new URL('../../../bin/quoll', import.meta.url))
const timeout = 60_000 // generous, so that only a hang reaches it

/**
 * Runs a quoll command and returns its output. It throws if the command fails.
 * @param {...string} args
 */
export const quoll = (...args) => execFileSync(binary, args, { encoding: 'utf8', timeout })

/**
 * Applies the lines of `quoll txn`, which is much faster than a command for each.
 * @param {string} server the --server flag
 * @param {string[]} lines
 */
export const txn = (server, lines) => execFileSync(binary, ['txn', server], { input: lines.join('\n'), timeout })

/**
 * Starts a quoll command that keeps running, and waits until its stdout or stderr matches ready.
 * @param {TestContext} t
 * @param {string[]} args
 * @param {RegExp} ready
 * @returns {Promise<RegExpExecArray & {child: import('node:child_process').ChildProcess}>}
 */
export function start(t, args, ready) {
  const child = spawn(binary, args)
  const closed = once(child, 'close')
  t.after(() => child.kill() && closed)
  return new Promise((resolve, reject) => {
    let output = ''
    const fail = () => reject(new Error(`quoll ${args.join(' ')} did not print ${ready}:\n${output}`))
    setTimeout(fail, timeout).unref()
    closed.then(fail, reject)
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', chunk => {
        output += chunk
        const match = ready.exec(output)
        if (match) resolve(Object.assign(match, { child }))
      })
    }
  })
}

/**
 * Opens a blank page in a new browser. An uncaught exception, a dialog or a violation of the
 * page's Content-Security-Policy fails the test.
 * @param {TestContext} t
 */
export async function newPage(t) {
  const browser = await chromium.launch({
    executablePath: execFileSync('sh', ['-c', 'command -v "$0"', process.env.CHROMIUM || 'chromium'], { encoding: 'utf8' }).trim(),
    args: ['--disable-gpu', '--disable-quic', '--no-first-run', '--disable-background-networking', '--disable-component-update', '--disable-sync'],
    ignoreDefaultArgs: ['--hide-scrollbars'], // they take room from a user's text
  })
  /** @type {string[]} */
  const errors = []
  t.after(async () => {
    await browser.close()
    if (errors.length) process.exitCode = 1 // throwing would skip the remaining cleanup
    for (const error of errors) console.error(`${t.name}: ${error}`)
  })
  const page = await browser.newPage()
  page.setDefaultTimeout(timeout)
  page.on('pageerror', e => errors.push(String(e.stack)))
  page.on('console', m => m.text().includes('Content Security Policy') && errors.push(m.text()))
  page.on('dialog', d => errors.push('dialog: ' + d.message()) && d.dismiss())
  return page
}

/**
 * Checks that the page fits a phone and a laptop. With SCREENSHOTS=1, it also saves both, light
 * and dark, in build/screenshots.
 * @param {Page} page
 * @param {string} name
 */
export async function checkLayout(page, name) {
  for (const width of [390, 1280]) {
    await page.setViewportSize({ width, height: 800 })
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${name} is wider than ${width} pixels`)
    if (!process.env.SCREENSHOTS) continue
    const dir = fileURLToPath(new URL('../../../build/screenshots', import.meta.url))
    mkdirSync(dir, { recursive: true })
    for (const colorScheme of /** @type {const} */ (['dark', 'light'])) {
      await page.emulateMedia({ colorScheme })
      await page.screenshot({ path: `${dir}/${name}-${width}-${colorScheme}.png`, fullPage: true })
    }
  }
}
