import { Component, type ReactNode } from "react";

import { ErrorAlert } from "./states";

/** Keeps the navigation working when a page fails, as when an upgrade has replaced a script that it loads. */
export class ErrorBoundary extends Component<{ children: ReactNode }, { error?: unknown }> {
  override state: { error?: unknown } = {};

  static getDerivedStateFromError(error: unknown): { error: unknown } {
    return { error };
  }

  override render(): ReactNode {
    const { error } = this.state;
    return error ? <ErrorAlert error={error} retry={() => location.reload()} /> : this.props.children;
  }
}
