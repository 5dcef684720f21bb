// This module shows what is behind a message: its ZooKeeper requests, and the lines of code that sent them.

/** @import { Exchange, Source } from "./types.js" */
import { html, untranslated } from "../shared/dom.js";

/**
 * Return the parts of a request's result. A browser may translate its words, but not its data or an error's name.
 * @param {string} result
 */
function resultParts(result) {
  return result.split(/('.*'|\b[A-Z]\w+)/).map((part, index) => (index % 2 ? untranslated(html("span", "", part)) : part));
}

/**
 * @param {Exchange} exchange
 * @param {Source[]} sources
 */
export function describeExchange(exchange, sources) {
  const requests = exchange.requests.map(([request, result]) =>
    html("li", "", html("code", "", request), ...(result ? [html("span", "result", "→ ", ...resultParts(result))] : [])),
  );
  const lines = exchange.sources.map((index, depth) => {
    const source = sources[index];
    const place = untranslated(html("span", "", `${source.function}, ${source.file}`));
    const sender = html("span", "result", depth ? "Reached from " : "Sent by ", place, `, line ${source.line}`);
    return html("li", "", sender, html("code", "", source.code));
  });
  return html(
    "div",
    "exchange",
    html("p", "exchange-title", exchange.title),
    html("ul", "requests", ...requests),
    html("ul", "sources", ...lines),
  );
}
