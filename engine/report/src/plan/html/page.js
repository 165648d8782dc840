"use strict";
(() => {
  // Texts that came from hosts reach the page as text only: nothing here parses markup.
  const data = JSON.parse(document.getElementById("data").textContent);
  const at = (id) => document.getElementById(id);
  const SIGNS = { create: "+", update: "~", delete: "-", run: "!", unknown: "?", failed: "x" };
  const WORDS = { create: "create", update: "change", delete: "remove", run: "run", unknown: "known after apply", failed: "failed" };
  const CHUNK = 60;
  const make = (tag, name, ...inside) => {
    const element = document.createElement(tag);
    if (name) element.className = name;
    element.append(...inside);
    return element;
  };
  const row = (number) => data.rows[number];
  const task = (of) => data.tasks[of.t];
  const shown = (value) => value === null || value === undefined ? "(none)" : typeof value === "string" ? value : JSON.stringify(value);
  const hosts = (list) => list.map((number) => data.hosts[number]);
  const view = { text: "", host: "", module: "", kind: "", actions: new Set(), sides: false, texts: false };

  // Text to search in, made when it is first asked for.
  const words = (of) => of.words ??= [of.k, of.n, task(of).n, task(of).p, of.r, of.s, ...(of.f ?? []).flatMap((f) =>
    [f.n, f.d === undefined ? shown(f.b) + " " + shown(f.a) : data.texts[f.d]])].join("\n").toLowerCase();
  const fits = (of) => (!view.module || task(of).m === view.module) && (!view.kind || of.k === view.kind)
    && (!view.actions.size || view.actions.has(of.a)) && (!view.text || words(of).includes(view.text));

  // Appends what `next` makes, some at a time, as its end comes into sight.
  const lazily = (box, count, next) => {
    let done = 0;
    const end = make("div", "end");
    const more = () => {
      const some = document.createDocumentFragment();
      for (const stop = Math.min(count, done + CHUNK); done < stop; done++) some.append(next(done));
      end.before(some);
      if (done >= count) { watch.disconnect(); end.remove(); }
    };
    const watch = new IntersectionObserver((seen) => { if (seen.some((s) => s.isIntersecting)) more(); }, { rootMargin: "600px" });
    box.replaceChildren(end);
    box.more = () => { const before = done; if (end.isConnected) more(); return done > before; };
    more();
    if (end.isConnected) watch.observe(end);
  };

  const tally = (numbers, times = 1) => {
    const counts = {};
    for (const number of numbers) counts[row(number).a] = (counts[row(number).a] ?? 0) + times;
    const box = make("span", "tally");
    for (const action of Object.keys(SIGNS)) {
      if (!counts[action]) continue;
      const part = make("span", action, `${SIGNS[action]}${counts[action]}`);
      part.title = `${counts[action]} ${action === "unknown" || action === "failed" ? "" : "to "}${WORDS[action]}`;
      box.append(part);
    }
    return box;
  };

  // A unified diff as lines: [kind, number before, number after, text].
  const parsed = (text) => {
    const lines = [];
    let [before, after] = [0, 0];
    for (const line of text.replace(/\n$/, "").split("\n")) {
      const head = /^@@ -(\d+)(?:,\d+)? \+(\d+)/.exec(line);
      if (head) { [before, after] = [Number(head[1]), Number(head[2])]; lines.push(["hunk", "", "", line]); }
      else if (line.startsWith("+")) lines.push(["plus", "", after++, line.slice(1)]);
      else if (line.startsWith("-")) lines.push(["minus", before++, "", line.slice(1)]);
      else if (line.startsWith("\\")) lines.push(["hunk", "", "", line]);
      else lines.push(["same", before++, after++, line.slice(1)]);
    }
    return lines;
  };
  const cell = (name, text, span) => { const td = make("td", name, String(text)); if (span) td.colSpan = span; return td; };
  const inline = (lines) => lines.map(([kind, before, after, text]) =>
    make("tr", kind, cell("number", before), cell("number", after), cell("", { plus: "+", minus: "-", same: " " }[kind] === undefined ? text : ({ plus: "+", minus: "-", same: " " }[kind] + text))));
  const sided = (lines) => {
    const out = [];
    for (let i = 0; i < lines.length;) {
      const [kind, before, after, text] = lines[i];
      if (kind === "hunk") { out.push(make("tr", "hunk", cell("", text, 4))); i++; continue; }
      if (kind === "same") { out.push(make("tr", "", cell("number", before), cell("", text), cell("number", after), cell("", text))); i++; continue; }
      const run = (of) => { const some = []; while (i < lines.length && (lines[i][0] === of || lines[i][3].startsWith("\\ No newline") && lines[i][0] === "hunk")) { if (lines[i][0] === of) some.push(lines[i]); i++; } return some; };
      const [minus, plus] = [run("minus"), run("plus")];
      for (let j = 0; j < Math.max(minus.length, plus.length); j++) {
        const [m, p] = [minus[j], plus[j]];
        out.push(make("tr", "", cell("number", m ? m[1] : ""), cell(m ? "minus" : "none", m ? m[3] : ""), cell("number", p ? p[2] : ""), cell(p ? "plus" : "none", p ? p[3] : "")));
      }
    }
    return out;
  };
  const diff = (text) => {
    const lines = parsed(text);
    const table = make("tbody", "");
    const box = make("div", view.sides ? "diff sides" : "diff", make("table", "", table));
    box.tabIndex = 0;
    box.setAttribute("role", "region");
    box.setAttribute("aria-label", "difference");
    const rows = view.sides ? sided(lines) : inline(lines);
    // Long texts come some lines at a time.
    table.append(...rows.slice(0, 400));
    if (rows.length > 400) {
      const more = make("button", "", `${rows.length - 400} more lines`);
      more.type = "button";
      more.onclick = () => { table.append(...rows.slice(400)); more.remove(); };
      box.append(more);
    }
    return box;
  };

  // The action of a row, or the one that it may take.
  const effect = (of) => of.c ?? of.a;
  // A new file is collapsed if it is long, or if `original` is an earlier file with the same lines.
  const content = (field, original) => {
    const text = data.texts[field.d];
    if (original === undefined && !field.new?.long) return [make("div", "quiet", field.n), diff(text)];
    const label = original === undefined ? [`${field.n}: ${field.new.lines} lines`]
      : field.new.gaps ? ["same lines as ", make("code", "", original), ", but hidden or unknown parts may differ"]
      : ["same content as ", make("code", "", original)];
    const fold = make("details", "fold", make("summary", "quiet", ...label));
    const fill = () => { if (fold.open && fold.childElementCount === 1) fold.append(diff(text)); };
    fold.addEventListener("toggle", fill);
    if (view.texts && original === undefined) { fold.open = true; fill(); }
    return [fold];
  };
  const inside = (of, original) => {
    const box = make("div", "inside");
    if (of.r && of.a !== "unknown") box.append(make("p", `reason ${of.a}`, of.r));
    if (of.s) box.append(make("pre", "script", of.s));
    const list = make("dl", "fields");
    for (const field of of.f ?? []) {
      if (field.d !== undefined) continue;
      const value = make("dd", "");
      if (field.b !== undefined && effect(of) === "update") value.append(make("del", "", shown(field.b)), " → ", make("ins", "", shown(field.a)));
      else if (effect(of) === "delete") value.append(make("del", "", shown(field.b)));
      else value.append(make("ins", "", shown(field.a)));
      list.append(make("dt", "", field.n), value);
    }
    if (list.childElementCount) box.append(list);
    for (const field of of.f ?? []) if (field.d !== undefined) box.append(...content(field, field.new && original));
    const from = task(of);
    box.append(make("p", "quiet", `${from.h ? "handler, " : ""}${from.m} at ${from.p}${of.w ? `, on ${of.w}` : ""}`));
    return box;
  };
  const heading = (of, ...what) => {
    const sign = make("span", `sign ${of.a}`, SIGNS[of.a]);
    sign.title = WORDS[of.a];
    const possible = of.c ? [make("span", `may ${of.c}`, `may ${WORDS[of.c]}`), " "] : [];
    const summary = make("summary", "", sign, make("span", "what", make("span", "hidden", WORDS[of.a] + " "), ...possible, ...what));
    // The heading above an unknown row is its reason, so the row names its task.
    if (of.a === "unknown") summary.append(make("span", "from", task(of).n));
    return make("details", of.a === "unknown" ? "row uncertain" : "row", summary);
  };
  const resource = (number, open, original) => {
    const of = row(number);
    const item = heading(of, of.k, " ", make("code", "", of.n ?? ""));
    const fill = () => { if (item.open && item.childElementCount === 1) item.append(inside(of, original)); };
    item.addEventListener("toggle", fill);
    item.again = () => { if (item.childElementCount > 1) { item.lastChild.remove(); fill(); } };
    if (open) { item.open = true; fill(); }
    return item;
  };
  // Packages that a task brings are one row, which tells all of them when it is opened.
  const version = (of) => of.k === "package" && effect(of) === "create" && of.f?.length === 1 && of.f[0].n === "version";
  const packages = (numbers) => {
    const named = numbers.filter((number) => !row(number).x), needed = numbers.length - named.length;
    const list = named.map((number) => `${row(number).n} ${shown(row(number).f[0].a)}`).join(", ");
    const more = needed ? `, with ${needed} ${needed > 1 ? "dependencies" : "dependency"}` : "";
    const item = heading(row(numbers[0]), "package ", make("code", "", list), more);
    item.again = () => {};
    item.addEventListener("toggle", () => {
      if (item.childElementCount > 1) return;
      const fields = make("dl", "fields");
      for (const number of numbers) fields.append(make("dt", "", row(number).n), make("dd", "", shown(row(number).f[0].a)));
      item.append(make("div", "inside", fields));
    });
    return item;
  };
  // Returns a function for each element of a group: its rows in order, under their role, and their task or reason.
  const arranged = (numbers, open) => {
    const parts = [], originals = new Map();
    let part = "", last;
    for (const number of numbers) {
      const of = row(number), from = task(of), isUnknown = of.a === "unknown";
      const under = from.u ? "no longer declared" : from.o ? `role ${from.o}` : "";
      if (under !== part) { parts.push(() => make("h3", "part", under || "outside roles")); part = under; last = undefined; }
      const key = isUnknown ? JSON.stringify([of.r, of.b]) : of.t;
      if (key !== last) {
        parts.push(isUnknown
          ? () => make("h4", "task uncertain", make("span", "unknown", of.r ? "known after apply: " : "known after apply"), of.r ?? "", " ", make("span", "quiet", of.b ?? ""))
          : () => make("h4", "task", from.n, " ", make("span", "quiet", from.p)));
        last = key;
      }
      if (version(of)) {
        const all = numbers.filter((other) => row(other).t === of.t && version(row(other)));
        if (all[0] === number) parts.push(() => packages(all));
        continue;
      }
      const text = of.f?.find((field) => field.new)?.d, original = originals.get(text);
      if (text !== undefined && original === undefined) originals.set(text, of.n);
      parts.push(() => resource(number, open && (!isUnknown || !!(of.f || of.s)), original));
    }
    return parts;
  };
  // All rows of a group have the same delegate.
  const machines = (of) => row(of.rows[0]).w ? [row(of.rows[0]).w] : hosts(of.hosts);
  const group = (of, open) => {
    const names = hosts(of.hosts);
    const title = make("h2", "", of.title);
    const summary = make("summary", "", title);
    if (machines(of).length > 1) summary.append(make("span", "quiet", `${names.length} hosts`));
    summary.append(tally(of.found));
    const box = make("details", "group", summary);
    const fill = () => {
      if (!box.open || box.childElementCount > 1) return;
      if (!of.title.includes(names.join(", "))) box.append(make("p", "names quiet", names.join(", ")));
      const rows = make("div", "rows");
      box.append(rows);
      const parts = arranged(of.found, view.texts || of.found.length <= 40);
      lazily(rows, parts.length, (i) => parts[i]());
    };
    box.addEventListener("toggle", fill);
    if (open) { box.open = true; fill(); }
    return box;
  };

  const render = () => {
    const groups = [];
    let count = 0;
    const reached = new Set();
    for (const of of data.groups) {
      if (view.host && ![...machines(of), ...hosts(of.hosts)].some((name) => name.toLowerCase().includes(view.host))) continue;
      const found = of.rows.filter((number) => fits(row(number)));
      if (!found.length) continue;
      groups.push({ ...of, found });
      count += found.length * of.hosts.length;
      for (const host of machines(of)) reached.add(host);
    }
    at("count").textContent = count ? `${count} ${count === 1 ? "entry" : "entries"} on ${reached.size} host${reached.size === 1 ? "" : "s"}` : "Nothing to show.";
    const items = [];
    for (const [number, heading] of (data.parts.length ? data.parts : [null]).entries()) {
      const own = groups.filter((of) => of.part === number);
      if (heading) items.push(() => make("h2", "origin", heading, own.length ? "" : make("span", "quiet", ": none")));
      own.forEach((of, i) => items.push(() => group(of, own.length <= 8 || i < 2)));
    }
    lazily(at("groups"), items.length, (i) => items[i]());
  };

  // Filters.
  let wait;
  for (const id of ["text", "host"]) at(id).addEventListener("input", () => {
    clearTimeout(wait);
    // Both: one may have been written in while the other waited.
    wait = setTimeout(() => { for (const one of ["text", "host"]) view[one] = at(one).value.trim().toLowerCase(); render(); }, 120);
  });
  const options = (id, values) => {
    for (const value of [...new Set(values)].sort()) { const option = make("option", "", value); option.value = value; at(id).append(option); }
    at(id).addEventListener("change", () => { view[id] = at(id).value; render(); });
  };
  options("module", data.rows.map((of) => task(of).m));
  options("kind", data.rows.map((of) => of.k));
  for (const name of data.hosts.slice(0, 2000)) { const option = make("option", ""); option.value = name; at("hosts").append(option); }
  const kinds = new Set(data.rows.map((of) => of.a));
  for (const action of Object.keys(SIGNS)) {
    if (!kinds.has(action)) continue;
    const button = make("button", "", make("span", action, SIGNS[action]), " " + WORDS[action]);
    button.type = "button";
    button.dataset.action = action;
    button.setAttribute("aria-pressed", "false");
    button.onclick = () => {
      if (!view.actions.delete(action)) view.actions.add(action);
      button.setAttribute("aria-pressed", String(view.actions.has(action)));
      render();
    };
    at("actions").append(button);
  }
  at("filters").addEventListener("submit", (event) => event.preventDefault());

  // Views.
  const made = {};
  const go = (name) => {
    const button = document.querySelector(`[data-view="${name}"]`);
    if (button.hidden) return;
    for (const other of document.querySelectorAll("[data-view]")) {
      other.setAttribute("aria-pressed", String(other === button));
      at(other.dataset.view).hidden = other !== button;
    }
    if (!made[name]) { made[name] = true; ({ graph, timeline })[name]?.(); }
  };
  const graph = () => {
    const box = at("graph");
    const drawn = at("drawing");
    if (drawn) { const frame = make("div", "scroll", drawn.content.cloneNode(true)); frame.tabIndex = 0; box.append(make("h2", "", "What waits for what"), frame, make("h2", "", "Task by task")); }
    const counts = data.tasks.map(() => []);
    for (const of of data.groups) for (const number of of.rows) for (let i = 0; i < of.hosts.length; i++) counts[row(number).t].push(number);
    for (const play of data.plays) {
      const list = make("ol", "");
      for (const number of play.tasks) {
        const step = make("button", "step", data.tasks[number].h ? "handler: " : "", data.tasks[number].n, make("span", "quiet", data.tasks[number].m), tally(counts[number]));
        step.type = "button";
        step.title = data.tasks[number].p;
        step.onclick = () => { at("text").value = data.tasks[number].p; view.text = data.tasks[number].p.toLowerCase(); render(); go("changes"); };
        list.append(make("li", "", step));
      }
      box.append(make("div", "play", make("h2", "", play.name), make("span", "quiet", `${play.hosts} host${play.hosts === 1 ? "" : "s"}`), list));
    }
  };
  const SVG = "http://www.w3.org/2000/svg";
  const timeline = () => {
    const box = at("timeline");
    const { whole, lanes } = data.timeline;
    box.append(make("p", "quiet", `${whole.toFixed(2)} s in all; what changed something is darker.`));
    const all = make("div", "lanes");
    box.append(all);
    lazily(all, lanes.length, (i) => {
      const drawing = document.createElementNS(SVG, "svg");
      drawing.setAttribute("viewBox", "0 0 1000 20");
      drawing.setAttribute("preserveAspectRatio", "none");
      for (const [task, began, took, what] of lanes[i].spans) {
        const bar = document.createElementNS(SVG, "rect");
        const set = (name, value) => bar.setAttribute(name, value);
        set("x", (1000 * began / (whole || 1)).toFixed(2));
        set("width", Math.max(1.5, 1000 * took / (whole || 1)).toFixed(2));
        set("y", 3); set("height", 14); set("class", `bar ${what}`);
        const title = document.createElementNS(SVG, "title");
        title.textContent = `${task}: ${took.toFixed(2)} s from ${began.toFixed(2)} s`;
        bar.append(title);
        drawing.append(bar);
      }
      const name = make("b", "", lanes[i].host);
      name.title = lanes[i].host;
      return make("div", "lane", name, drawing);
    });
    const longest = lanes.flatMap((lane) => lane.spans.map((span) => [span[2], lane.host, span[0]])).sort((a, b) => b[0] - a[0]).slice(0, 15);
    const table = make("table", "times", make("caption", "hidden", "What took longest"));
    for (const [took, host, task] of longest) table.append(make("tr", "", make("td", "", `${took.toFixed(2)} s`), make("td", "", host), make("td", "", task)));
    box.append(make("h2", "", "What took longest"), table);
  };
  for (const button of document.querySelectorAll("[data-view]")) button.onclick = () => go(button.dataset.view);
  if (data.timeline) document.querySelector('[data-view="timeline"]').hidden = false;

  const sides = () => {
    view.sides = !view.sides;
    at("sides").setAttribute("aria-pressed", String(view.sides));
    for (const item of document.querySelectorAll("details.row")) item.again();
  };
  // Every text stands open as it comes into sight.
  const texts = () => {
    view.texts = !view.texts;
    at("texts").setAttribute("aria-pressed", String(view.texts));
    render();
  };
  at("texts").onclick = texts;
  const root = document.documentElement;
  const dark = matchMedia("(prefers-color-scheme: dark)");
  const shade = (is) => root.dataset.shade = is ? "dark" : "light";
  shade(dark.matches);
  dark.addEventListener("change", () => shade(dark.matches));
  const other = () => shade(root.dataset.shade !== "dark");
  at("sides").onclick = sides;
  at("shade").onclick = other;

  // Keys.
  const step = (by) => {
    const all = () => [...document.querySelectorAll("#groups summary")].filter((s) => s.checkVisibility());
    const here = all().indexOf(document.activeElement);
    all()[Math.max(0, here + by)]?.focus();
  };
  document.addEventListener("keydown", (event) => {
    if (event.ctrlKey || event.altKey || event.metaKey) return;
    if (event.target.matches("input, select")) { if (event.key === "Escape") event.target.blur(); return; }
    const act = { "/": () => { go("changes"); at("text").focus(); }, j: () => step(1), k: () => step(-1), t: texts, s: sides, d: other,
      1: () => go("changes"), 2: () => go("graph"), 3: () => go("timeline") }[event.key];
    if (act) { event.preventDefault(); act(); }
  });

  for (const warning of data.warnings) at("warnings").append(make("li", "", warning));
  at("warnings").hidden = !data.warnings.length;
  if (data.unchanged) { at("unchanged").textContent = `No changes: ${data.unchanged}`; at("unchanged").hidden = false; }
  made.changes = true;
  render();
  root.dataset.ready = "yes";
})();
