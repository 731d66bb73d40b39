import "./styles/mantine.css";
import "./styles/theme.css";
import "./styles/layout.css";
import "./styles/diff.css";
import "./styles/merge.css";
import "./styles/admin.css";
import "./styles/keys.css";
import "./styles/activity.css";
import "./styles/rollout.css";

import { setNonce } from "get-nonce";
import { StrictMode } from "react";
import { createRoot } from "react-dom/client";

import { ignoreRepeatedClicks } from "./api/mutation";
import { App } from "./App";
import { start } from "./auth/session";
import { cspNonce } from "./theme";

// For the style element with which dialogs lock scrolling.
setNonce(cspNonce());
// Browsers resolve the icon's relative address again for each view.
const icon = document.querySelector<HTMLLinkElement>("link[rel=icon]");
icon?.setAttribute("href", icon.href);
ignoreRepeatedClicks();
void start();

const root = document.getElementById("root");
if (root) {
  createRoot(root).render(
    <StrictMode>
      <App />
    </StrictMode>,
  );
}
