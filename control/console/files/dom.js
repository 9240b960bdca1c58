// Views describe elements with h, and render makes the document match. It changes only what differs, so
// focus, selection and scrolling outlive a refresh. Strings only ever become text.

const svgTags = new Set(['svg', 'path', 'line', 'rect', 'title']);

// h('div.card.wide', {attributes}, ...children). Attributes may be left out; null, false and '' are no children.
export function h(selector, ...rest) {
  const [tag, ...classes] = selector.split('.');
  const given = rest[0]?.constructor === Object ? rest.shift() : {};
  const attributes = { ...given, class: [...classes, given.class].filter(Boolean).join(' ') || null };
  return new Described(tag, attributes, rest);
}

class Described {
  constructor(tag, attributes, children) {
    Object.assign(this, { tag, attributes, children });
  }
}

export function render(parent, ...children) {
  const wanted = children.flat(Infinity).filter(c => c || c === 0);
  wanted.forEach((child, i) => {
    const tag = child instanceof Described ? child.tag : undefined;
    let node = parent.childNodes[i];
    if (!node || node.localName !== tag) {
      const old = node;
      node = create(tag);
      old ? old.replaceWith(node) : parent.append(node);
    }
    if (tag) {
      update(node, child.attributes);
      render(node, child.children);
    } else if (node.data !== printable(child)) {
      node.data = printable(child);
    }
  });
  while (parent.childNodes.length > wanted.length) parent.lastChild.remove();
}

function create(tag) {
  if (!tag) return document.createTextNode('');
  return svgTags.has(tag) ? document.createElementNS('http://www.w3.org/2000/svg', tag) : document.createElement(tag);
}

const applied = new WeakMap();

function update(node, attributes) {
  const before = applied.get(node) ?? {};
  for (const name in { ...before, ...attributes }) {
    const value = attributes[name];
    if (value === before[name]) continue;
    if (name.startsWith('on')) node[name] = value ?? null;
    else if (value == null || value === false) node.removeAttribute(name);
    else node.setAttribute(name, value);
  }
  applied.set(node, attributes);
}

// Control characters and marks of direction would make a text read as another.
const printable = text => String(text).replace(/[\p{Cc}\p{Bidi_Control}]/gu, c => '\\u' + c.charCodeAt(0).toString(16).padStart(4, '0'));

// redraw has the page drawn anew, after a view has changed what it goes by.
export const redraw = () => dispatchEvent(new Event('redraw'));
