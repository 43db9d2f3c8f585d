/**
 * Adds the list below the diagram of real programs: the lines of standard error, and on request the messages.
 * @param {object} source The events, which are identified by their indices.
 * @param {string[]} source.nodeNames
 * @param {number[]} source.lines The events that are lines of standard error.
 * @param {number[]} source.messages The events that send a message, notes, and changes of status.
 * @param {(event: number) => string[]} source.cells The time, the node and the text of an event.
 * @param {(event: number) => void} source.select
 * @returns {(event: number) => void} A function that scrolls the list to an event.
 */
// eslint-disable-next-line no-unused-vars -- page.js calls it
function createLog({ nodeNames, lines, messages, cells, select }) {
  const ROWS_MAX = 400; // More rows make the page slow.
  /** @type {<Tag extends keyof HTMLElementTagNameMap>(tag: Tag, properties?: object, ...children: (Node | string)[]) => HTMLElementTagNameMap[Tag]} */
  const create = (tag, properties = {}, ...children) => {
    const element = Object.assign(document.createElement(tag), properties);
    element.append(...children);
    return element;
  };
  const nodeChoice = create("select", {}, new Option("all", ""), ...nodeNames.map((name) => new Option(name)));
  const search = create("input", { type: "search", size: 16 });
  const withMessages = create("input", { type: "checkbox", checked: !lines.length });
  const [earlier, later] = ["earlier", "later"].map((label) => create("button", { type: "button" }, label));
  const status = create("output"), body = create("tbody");
  const form = create("form", {}, create("h2", {}, "Standard error"), create("label", {}, "node ", nodeChoice),
    create("label", {}, "containing ", search), create("label", {}, withMessages, " with messages"), earlier, later, status);
  const box = create("div", { id: "lines", tabIndex: 0, role: "region", ariaLabel: "Lines of standard error" }, create("table", {}, body));
  const section = create("section", { id: "log" }, form, box);
  document.querySelector("main")?.after(section);

  const isLine = new Set(lines);
  /** @type {number[]} */
  let listed = [];
  let first = 0, selected = -1;
  /** @param {number} from The position in `listed` of the first row. */
  function showRows(from) {
    first = Math.max(0, Math.min(from, listed.length - ROWS_MAX));
    const shown = listed.slice(first, first + ROWS_MAX);
    body.replaceChildren(...shown.map((event) => {
      const properties = { className: isLine.has(event) ? "line" : "", onclick: () => select(event) };
      return create("tr", properties, ...cells(event).map((text) => create("td", {}, text)));
    }));
    earlier.hidden = later.hidden = listed.length <= ROWS_MAX;
    [earlier.disabled, later.disabled] = [first === 0, first + ROWS_MAX >= listed.length];
    status.value = earlier.hidden ? `${listed.length} ${listed.length === 1 ? "line" : "lines"}` : `${first + 1} to ${first + shown.length} of ${listed.length} lines`;
  }
  /** @param {number} event Marks the last row that is not after it. */
  function follow(event) {
    selected = event;
    const next = listed.findIndex((other) => other > event), position = (next < 0 ? listed.length : next) - 1;
    if (position < first || position >= first + ROWS_MAX) showRows(position - ROWS_MAX / 2);
    body.querySelector(".now")?.classList.remove("now");
    const row = body.rows[position - first];
    row?.classList.add("now");
    const top = row ? row.offsetTop : 0;
    if (top < box.scrollTop || top > box.scrollTop + box.clientHeight - 18) box.scrollTop = top - box.clientHeight * 0.7;
  }
  function filter() {
    listed = withMessages.checked ? [...lines, ...messages].sort((a, b) => a - b) : lines;
    if (nodeChoice.value || search.value) {
      listed = listed.filter((event) => {
        const [, node, text] = cells(event);
        return [node, ""].includes(nodeChoice.value) && text.toLowerCase().includes(search.value.toLowerCase());
      });
    }
    showRows(0);
    follow(selected);
  }
  form.oninput = filter;
  form.onsubmit = (event) => event.preventDefault();
  earlier.onclick = () => { showRows(first - ROWS_MAX); box.scrollTop = box.scrollHeight; };
  later.onclick = () => { showRows(first + ROWS_MAX); box.scrollTop = 0; };
  section.onkeydown = (event) => event.stopPropagation(); // Here the keys type and scroll, and do not move the diagram.
  filter();
  return follow;
}
