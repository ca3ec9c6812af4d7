// @ts-check
import { make } from './dom.js';

/**
 * A line of a chart. Its values are null where nothing was measured.
 * @typedef {{node: number, values: (number | null)[], flag: string}} Line
 */

const height = 190;
// Lines differ in colour, and from the sixth on also in their dashes.
const colours = ['--append', '--vote', '--leader', '--request', '--dim'];
const dashes = [[], [7, 4], [2, 3]];

const numbers = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 });
const compact = new Intl.NumberFormat('en', { maximumSignificantDigits: 3, notation: 'compact' });
// The steps of an axis of counts.
const wholeSteps = [1, 10, 100, 1e3, 1e4, 1e5, 1e6, 1e7].flatMap((n) => [n, 2 * n, 5 * n]);

/** @param {number} value */
export const number = (value) => numbers.format(value);

/**
 * withUnit formats a value. Long times are given in seconds.
 * @param {number} value
 * @param {string} unit
 */
function withUnit(value, unit, format = numbers) {
  return unit === ' ms' && value >= 1000 ? `${format.format(value / 1000)} s` : format.format(value) + unit;
}

/**
 * clock formats a time of day.
 * @param {number} ms
 */
export function clock(ms, withSeconds = false) {
  return new Date(ms).toLocaleTimeString([], { hour: '2-digit', minute: '2-digit', second: withSeconds ? '2-digit' : undefined, hourCycle: 'h23' });
}

/**
 * colour returns a function that looks up a colour of the current colour scheme.
 * @param {string} name
 */
const colour = (name) => () => getComputedStyle(document.documentElement).getPropertyValue(name);

/** @param {number} i the position of a line */
const styleOf = (i) => ({ name: colours[i % colours.length], dash: dashes[Math.floor(i / colours.length) % dashes.length] });

/** @param {number} i the position of a line */
function swatch(i) {
  const { name, dash } = styleOf(i);
  const e = make('span', 'swatch');
  e.style.borderTop = `3px ${['solid', 'dashed', 'dotted'][dashes.indexOf(dash)]} var(${name})`;
  return e;
}

/** Chart is a time series with one line for each node. Its legend shows the values at the cursor. */
export class Chart {
  /** @type {uPlot | undefined} */
  #plot;
  /** @type {number[]} in seconds since 1970 */
  #times = [];
  /** @type {Line[]} */
  #lines = [];
  /** @type {HTMLElement[]} the values in the legend, one for each line */
  #values = [];
  #unit;
  #area = make('div', 'plot');
  #time = make('p', 'hint when');
  #legend = make('ul', 'legend');

  /**
   * @param {HTMLElement} parent
   * @param {string} unit follows each value, and is empty for counts
   */
  constructor(parent, unit) {
    this.#unit = unit;
    this.#area.ariaHidden = 'true';
    parent.append(this.#area, this.#time, this.#legend);
    new ResizeObserver(() => this.#plot?.setSize({ width: this.#area.clientWidth, height })).observe(this.#area);
    matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => this.#rebuild());
  }

  /**
   * @param {number[]} times in seconds since 1970
   * @param {Line[]} lines
   */
  show(times, lines) {
    const sameNodes = lines.map((l) => l.node).join() === this.#lines.map((l) => l.node).join();
    this.#times = times;
    this.#lines = lines;
    if (!this.#plot || !sameNodes) this.#rebuild();
    this.#plot?.setData(this.#data());
    this.#showValues();
  }

  /** @returns {uPlot.AlignedData} */
  #data() {
    return [this.#times, ...this.#lines.map((l) => l.values)];
  }

  #rebuild() {
    this.#plot?.destroy();
    this.#values = this.#lines.map(() => make('span', 'value'));
    const plot = new globalThis.uPlot(this.#options(), this.#data(), this.#area);
    this.#plot = plot;
    this.#legend.replaceChildren(...this.#lines.map((line, i) => {
      const toggle = make('button', '', swatch(i), `Node ${line.node}: `, this.#values[i]);
      toggle.ariaPressed = 'true';
      toggle.title = 'Show or hide this line';
      toggle.addEventListener('click', () => {
        const show = toggle.ariaPressed !== 'true';
        toggle.ariaPressed = String(show);
        plot.setSeries(i + 1, { show });
      });
      return make('li', '', toggle);
    }));
    // uPlot follows only the mouse.
    for (const type of /** @type {const} */ (['pointerdown', 'pointermove'])) {
      plot.over.addEventListener(type, (e) => {
        if (e.pointerType === 'mouse') return;
        const box = plot.over.getBoundingClientRect();
        plot.setCursor({ left: Math.min(Math.max(e.clientX - box.left, 0), box.width), top: 1 });
      });
    }
    this.#showValues();
  }

  /** @returns {uPlot.Options} */
  #options() {
    const rule = { stroke: colour('--line'), width: 1 };
    const axis = { stroke: colour('--dim'), font: `12px ${colour('--sans')()}`, grid: rule, ticks: { ...rule, size: 4 } };
    return {
      width: this.#area.clientWidth,
      height,
      padding: [10, 18, 0, 0],
      legend: { show: false },
      cursor: { y: false, drag: { x: false, y: false } },
      scales: { y: { range: (_, __, max) => [0, max > 0 ? (globalThis.uPlot.rangeNum(0, max, 0.1, true)[1] ?? max) : 1] } },
      axes: [
        { ...axis, size: 28, space: 64, incrs: [60, 120, 300, 600, 900, 1800], values: (_, ticks) => ticks.map((t) => clock(t * 1000)) },
        { ...axis, size: 62, ...(this.#unit ? {} : { incrs: wholeSteps }), values: (_, ticks) => ticks.map((v) => withUnit(v, this.#unit, compact)) },
      ],
      series: [{}, ...this.#lines.map((line, i) => {
        const { name, dash } = styleOf(i);
        // A value without neighbours has no line, so it gets a dot.
        const isolated = () => {
          const values = this.#lines[i].values;
          return values.flatMap((v, at) => (v !== null && (values[at - 1] ?? values[at + 1] ?? null) === null ? [at] : []));
        };
        return {
          label: `Node ${line.node}`, stroke: colour(name), width: 1.75, dash: dash.map((d) => d * devicePixelRatio),
          points: { show: false, size: 4, fill: colour(name), filter: isolated },
        };
      })],
      hooks: { setCursor: [() => this.#showValues()] },
    };
  }

  // showValues shows the values at the cursor, or else the latest ones.
  #showValues() {
    const at = this.#plot?.cursor.idx ?? null;
    this.#time.textContent = at === null ? 'Latest values' : `At ${clock(this.#times[at] * 1000, true)}`;
    this.#lines.forEach((line, i) => {
      // Nodes take their samples at different times, so the last slots may still be empty.
      const value = at === null ? line.values.slice(-3).findLast((v) => v !== null) : line.values[at];
      const flag = at === null ? line.flag : '';
      const text = typeof value === 'number' ? withUnit(value, this.#unit) : '–';
      this.#values[i].textContent = flag || text;
      this.#values[i].className = flag ? 'value badge bad' : 'value';
    });
  }
}
