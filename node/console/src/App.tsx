import { MantineProvider } from "@mantine/core";
import { QueryClientProvider } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { Route, Router, Switch, useLocation } from "wouter";

import { queryClient, useWhoami } from "./api/queries";
import { LoginContext } from "./auth/login";
import { type Config, useSession } from "./auth/session";
import { SignIn } from "./auth/SignIn";
import { ErrorBoundary } from "./components/ErrorBoundary";
import { onDemand } from "./components/onDemand";
import { OverlayHost } from "./components/overlays";
import { Empty, ErrorAlert, Loading } from "./components/states";
import { Shell } from "./layout/Shell";
import { NowPage } from "./pages/now/NowPage";
import { RequestPage } from "./pages/request/RequestPage";
import { cspNonce, theme } from "./theme";
import { BASE } from "./urls";

// The review of one request needs only the first page and the request page.
const ReviewPage = onDemand("review", async () => (await import("./pages/review/ReviewPage")).ReviewPage);
const BrowsePage = onDemand("browse", async () => (await import("./pages/browse/BrowsePage")).BrowsePage);
const HistoryPage = onDemand("history", async () => (await import("./pages/HistoryPage")).HistoryPage);
const ComparePage = onDemand("compare", async () => (await import("./pages/compare/ComparePage")).ComparePage);
const AuditPage = onDemand("audit", async () => (await import("./pages/AuditPage")).AuditPage);
const ClusterPage = onDemand("cluster", async () => (await import("./pages/ClusterPage")).ClusterPage);
const EditPage = onDemand("edit", async () => (await import("./pages/edit/EditPage")).EditPage);
const ActivityPage = onDemand("activity", async () => (await import("./pages/activity/ActivityPage")).ActivityPage);
const SearchPage = onDemand("search", async () => (await import("./pages/search/SearchPage")).SearchPage);
const SettingsPage = onDemand("settings", async () => (await import("./pages/admin/SettingsPage")).SettingsPage);
const NewNamespacePage = onDemand(
  "new-namespace",
  async () => (await import("./pages/admin/NewNamespacePage")).NewNamespacePage,
);

export function App(): ReactNode {
  return (
    <MantineProvider theme={theme} defaultColorScheme="auto" getStyleNonce={cspNonce}>
      <QueryClientProvider client={queryClient}>
        <Router base={BASE}>
          <Gate />
        </Router>
      </QueryClientProvider>
    </MantineProvider>
  );
}

function Gate(): ReactNode {
  const { config, credential, error } = useSession();
  if (!config) {
    return (
      <main className="page">{error ? <ErrorAlert error={error} retry={() => location.reload()} /> : <Loading />}</main>
    );
  }
  return credential ? <SignedIn key={credential.secret} config={config} /> : <SignIn config={config} error={error} />;
}

function SignedIn({ config }: { config: Config }): ReactNode {
  const whoami = useWhoami();
  const [path] = useLocation();
  if (!whoami.data) {
    return (
      <main className="page">
        {whoami.error ? <ErrorAlert error={whoami.error} retry={whoami.refetch} /> : <Loading />}
      </main>
    );
  }
  return (
    <LoginContext value={{ config, me: whoami.data }}>
      <OverlayHost>
        <Shell>
          {/* Each page starts afresh, but the namespace tree stays as it was left. */}
          <ErrorBoundary key={path.startsWith("/browse") ? "/browse" : path}>
            <Routes />
          </ErrorBoundary>
        </Shell>
      </OverlayHost>
    </LoginContext>
  );
}

function namespaceOf(parameters: Record<string, string | undefined>): string {
  return `/${(parameters["*"] ?? "").replace(/\/+$/, "")}`;
}

function Routes(): ReactNode {
  return (
    <Switch>
      <Route path="/" component={NowPage} />
      <Route path="/requests/:id">{({ id }) => <RequestPage id={id} />}</Route>
      <Route path="/review" component={ReviewPage} />
      <Route path="/browse/*?">{(parameters) => <BrowsePage namespace={namespaceOf(parameters)} />}</Route>
      <Route path="/edit/*?">{(parameters) => <EditPage namespace={namespaceOf(parameters)} />}</Route>
      <Route path="/history/*?">{(parameters) => <HistoryPage namespace={namespaceOf(parameters)} />}</Route>
      <Route path="/settings/*?">{(parameters) => <SettingsPage namespace={namespaceOf(parameters)} />}</Route>
      <Route path="/new-namespace" component={NewNamespacePage} />
      <Route path="/activity/*?">{(parameters) => <ActivityPage namespace={namespaceOf(parameters)} />}</Route>
      <Route path="/search" component={SearchPage} />
      <Route path="/compare" component={ComparePage} />
      <Route path="/audit" component={AuditPage} />
      <Route path="/cluster" component={ClusterPage} />
      <Route>
        <Empty title="Page not found">The console has no page at this address.</Empty>
      </Route>
    </Switch>
  );
}
