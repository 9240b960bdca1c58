// The rules of scripts/lint: eslint's recommended ones. The console runs in a browser, everything else in Node.js.
const js = require("@eslint/js");
const globals = require("globals");

const browser = "control/console/**";

module.exports = [
  js.configs.recommended,
  { files: [`${browser}/*.js`], languageOptions: { globals: globals.browser } },
  { ignores: [browser], languageOptions: { globals: globals.node } },
];
