import react from "@vitejs/plugin-react";
import { defineConfig } from "vite";

/** The node behind `npm run dev`; `make run` starts one here. */
const node = process.env.CONFMAN_URL ?? "http://127.0.0.1:8080";

export default defineConfig(({ command }) => ({
  // Relative, since a proxy may serve the console below a path prefix.
  base: command === "build" ? "./" : "/ui/",
  plugins: [react()],
  html: { cspNonce: "__CSP_NONCE__" },
  build: {
    license: { fileName: "licenses.txt" },
    modulePreload: { polyfill: false },
    chunkSizeWarningLimit: 800,
  },
  server: { proxy: { "/api": node, "/ui/config.json": node } },
}));
