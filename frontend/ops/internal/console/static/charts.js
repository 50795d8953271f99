// Draws the charts of the page Now with uPlot, from the samples that live.js passes on.
"use strict";
(() => {
  const styles = {
    offered: { colour: "blue" },
    settled: { colour: "green", fill: true },
    refused: { colour: "amber", dash: [6, 3], quiet: true },
    failed: { colour: "red", width: 2.25, quiet: true },
    declined: { colour: "purple", dash: [2, 3], width: 2, quiet: true },
    latencyMillis: { colour: "purple", fill: true },
    limit: { colour: "blue", fill: true, stepped: true },
    line: { colour: "amber", fill: true },
    queueMillis: { colour: "amber", fill: true },
    workers: { colour: "grey", fill: true, stepped: true },
  };
  const levelColours = { good: "green", degraded: "amber", failing: "red" };
  const root = getComputedStyle(document.documentElement);
  const colour = (name) => root.getPropertyValue("--" + name).trim();
  const rem = () => parseFloat(root.fontSize);
  const font = (scale) => `${Math.round(0.8 * rem() * scale)}px ${root.fontFamily}`;
  const number = new Intl.NumberFormat("en"), compact = new Intl.NumberFormat("en", { notation: "compact", maximumFractionDigits: 1 });

  // Times on the axis are seconds since 1970 on the bank's clock, so the browser's own time zone plays no part.
  let samples = [], rows = [], view = { marks: [], step: 1, offset: 0 }, range = [0, 60];
  const seconds = (at) => Date.parse(at) / 1000 + view.offset;
  const clock = (x, withSeconds) => new Date(x * 1000).toISOString().slice(11, withSeconds ? 19 : 16);

  // A latency of 0 means that no payment ended.
  const valueOf = (row, field) => (row.gap ? null : field === "latencyMillis" ? row[field] || undefined : row[field] ?? 0);

  function drawLevels(u) {
    const { ctx, bbox } = u, height = 0.3 * rem() * uPlot.pxRatio;
    const position = (x) => Math.round(Math.min(Math.max(u.valToPos(x, "x", true), bbox.left), bbox.left + bbox.width));
    for (const row of rows.filter((row) => !row.gap)) {
      ctx.fillStyle = colour(levelColours[row.level] ?? "line");
      ctx.fillRect(position(row.x), bbox.top - 2 * height, position(row.x + view.step) - position(row.x), height);
    }
  }

  // drawMarks labels the newest marks first. A label that would cover another is shortened to its number, or left out.
  function drawMarks(u, labelled) {
    const { ctx, bbox } = u, ratio = uPlot.pxRatio, pad = 4 * ratio, height = 1.25 * rem() * ratio, free = [Infinity, Infinity];
    Object.assign(ctx, { font: font(ratio), textAlign: "left", textBaseline: "middle", lineWidth: ratio, strokeStyle: colour("soft") });
    const marks = view.marks.map((mark) => ({ ...mark, x: Math.round(u.valToPos(seconds(mark.at), "x", true)) }))
      .filter((mark) => mark.x >= bbox.left && mark.x <= bbox.left + bbox.width).reverse();
    ctx.setLineDash([3 * ratio, 3 * ratio]);
    for (const { x } of marks) {
      ctx.beginPath();
      ctx.moveTo(x, bbox.top);
      ctx.lineTo(x, bbox.top + bbox.height);
      ctx.stroke();
    }
    for (const mark of labelled ? marks : []) {
      for (const text of [`${mark.number} · ${mark.text}`, `${mark.number}`]) {
        const width = ctx.measureText(text).width + 2 * pad, left = Math.min(mark.x, bbox.left + bbox.width - width);
        const line = free.findIndex((until) => left + width + pad < until);
        if (line < 0 || width > bbox.width / 2) continue;
        const top = bbox.top + line * (height + pad / 2);
        free[line] = left;
        ctx.fillStyle = colour("soft");
        ctx.fillRect(left, top, width, height);
        ctx.fillStyle = colour("sheet");
        ctx.fillText(text, left + pad, top + height / 2);
        break;
      }
    }
  }

  function chart(card) {
    const box = card.querySelector(".plot"), legend = card.querySelector(".legend"), items = [...legend.querySelectorAll("[data-field]")];
    const fields = items.map((item) => item.dataset.field), main = fields.length > 1;
    box.hidden = legend.hidden = card.querySelector("details").open = false;

    // The legend has the values under the pointer, or else the newest.
    const showValues = (u) => {
      const pointed = rows[u.cursor.idx], row = pointed ?? rows.at(-1), current = row && range[1] - row.x <= 5 + 2 * view.step;
      legend.firstElementChild.textContent = pointed ? clock(row.x, view.step < 60) : "";
      items.forEach((item, i) => {
        const value = pointed || current ? valueOf(row, fields[i]) : null;
        item.lastElementChild.textContent = value == null ? "–" : number.format(value);
      });
    };
    const axis = () => ({ stroke: () => colour("soft"), font: font(1), grid: { stroke: () => colour("line"), width: 1 }, ticks: { show: false } });
    const options = () => ({
      width: box.clientWidth, height: box.clientHeight, padding: [0.8 * rem(), 0.6 * rem(), 0, 0], legend: { show: false },
      cursor: { y: false, drag: { x: false, y: false }, sync: { key: "now" } },
      scales: { x: { time: false, range: () => range }, y: { range: (u, min, max) => [0, Math.max((max ?? 0) * (main ? 1.25 : 1.1), 4)] } },
      axes: [
        {
          ...axis(), size: 1.6 * rem(), space: () => (range[1] - range[0] < 600 ? 5.5 : 3.2) * rem() * (main ? 1.5 : 1), incrs: [10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 10800, 21600, 43200],
          values: (u, ticks, index, space, step) => ticks.map((x) => (u.valToPos(x, "x") > u.bbox.width / uPlot.pxRatio - 1.5 * rem() ? "" : clock(x, step < 60))),
        },
        { ...axis(), size: 3 * rem(), space: 2 * rem(), incrs: [1, 10, 100, 1e3, 1e4, 1e5, 1e6, 1e7].flatMap((n) => [n, 2 * n, 5 * n]), values: (u, ticks) => ticks.map(compact.format) },
      ],
      series: [{}, ...fields.map((field) => {
        const style = styles[field];
        return {
          stroke: () => colour(style.colour), fill: style.fill ? () => colour(style.colour) + "26" : undefined, dash: style.dash,
          width: ((style.width ?? 1.5) * rem()) / 15, paths: style.stepped ? uPlot.paths.stepped({ align: 1 }) : undefined,
          points: { show: () => rows.length < 3, fill: () => colour(style.colour) },
        };
      })],
      hooks: {
        setCursor: [showValues],
        draw: [(u) => {
          u.ctx.save();
          if (main) drawLevels(u);
          drawMarks(u, main);
          u.ctx.restore();
          showValues(u);
        }],
      },
    });

    // A line of trouble is drawn only where there is some, so that a good day has no red line along the axis.
    const column = (field) => rows.map((row, i) => (styles[field].quiet && !row[field] && !rows[i - 1]?.[field] && !rows[i + 1]?.[field] ? null : valueOf(row, field)));
    const data = () => [rows.map((row) => row.x), ...fields.map(column)];
    let plot;
    const rebuild = () => {
      plot?.destroy();
      plot = new uPlot(options(), data(), box);
    };
    new ResizeObserver(rebuild).observe(box);
    matchMedia("(prefers-color-scheme: dark)").addEventListener("change", rebuild);
    return () => {
      box.classList.toggle("blank", rows.length === 0);
      box.dataset.samples = samples.length;
      plot?.setData(data());
    };
  }

  const updates = [...document.querySelectorAll(".chart")].map(chart);
  document.getElementById("live").addEventListener("samples", (event) => {
    view = event.detail;
    const end = seconds(view.end), fresh = view.samples ?? [], replaced = fresh.length ? seconds(fresh[0].at) : Infinity;
    samples = samples.filter((s) => seconds(s.at) >= end - view.seconds && seconds(s.at) < replaced).concat(fresh);
    rows = [];
    for (const sample of samples) {
      const x = seconds(sample.at), before = rows.at(-1);
      if (before && x - before.x > 2.5 * view.step) rows.push({ x: before.x + view.step, gap: true }); // no line across a time without figures
      rows.push({ ...sample, x });
    }
    // A node that has just started fills the chart with what it has.
    range = [Math.max(end - view.seconds, Math.min(rows[0]?.x ?? end, end - 60 * view.step)), end];
    updates.forEach((update) => update());
  });
})();
