// ESLint checks the same files as tsc: every script except the older, untyped ones that tsconfig.json excludes.

import js from "@eslint/js";
import globals from "globals";
import tsconfig from "./tsconfig.json" with { type: "json" };

const fromTop = (pattern) => pattern.replace("../", "");
const files = tsconfig.include.map(fromTop);

export default [
  { ignores: ["**/*", "!{app,browser,docs,tests}/", "!{app,browser,docs}/**/", ...files.map((file) => `!${file}`)] },
  { ignores: tsconfig.exclude.map(fromTop) },
  { ...js.configs.recommended, files, languageOptions: { globals: globals.browser } },
];
