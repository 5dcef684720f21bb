// This module shows what is behind a message: its ZooKeeper requests, and the lines of code that sent them.

/** @import { Exchange, Source } from "./types.js" */
import { html, untranslated } from "../shared/dom.js";

/**
 * @param {Exchange} exchange
 * @param {Source[]} sources
 */
export function describeExchange(exchange, sources) {
  const requests = exchange.requests.map(([request, result]) =>
    html("li", "", html("code", "", request), ...(result ? [untranslated(html("span", "result", `→ ${result}`))] : [])),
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
