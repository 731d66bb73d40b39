//! `ui`: serves the web console on the loopback interface, acting as the kubeconfig's user. Submissions and reviews go
//! through Kubernetes where the namespace allows it; other API requests are relayed to the nodes.

#![allow(
    clippy::result_large_err,
    reason = "a Problem is returned at most once per HTTP request"
)]

mod backend;
mod guard;
pub(super) mod kubernetes;
mod reply;

use std::convert::Infallible;
use std::net::Ipv4Addr;
use std::process::{Command, Stdio};
use std::rc::Rc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use confman_api::limits;
use confman_api::problem::{Problem, ProblemType};
use confman_console::{Login, PREFIX};
use http::{Method, Request};
use http_body_util::{BodyExt as _, Limited};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::net::TcpListener;
use tokio::task::{LocalSet, spawn_local};

use self::backend::Backend;
use self::guard::SessionGuard;
use self::reply::Reply;
use crate::client::connection::Connection;
use crate::client::kubeconfig;
use crate::failure::{Failure, FailureKind};
use crate::output::{print_notice, write};

/// Route that lists the `ConfigSet` objects of a config namespace. The plugin serves it, because the nodes do not know
/// these objects.
const CONFIG_SETS_PATH: &str = "/ui/config-sets";

/// Arguments of `ui`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Ui {
    /// Port on 127.0.0.1. Default: any free one.
    #[arg(long, default_value_t = 0, hide_default_value = true)]
    port: u16,
    /// Print the console's link without opening a browser.
    #[arg(long)]
    no_browser: bool,
}

struct Server {
    guard: SessionGuard,
    backend: Backend,
    login: Login,
}

pub(crate) async fn run(connection: Connection, args: &Ui) -> Result<(), Failure> {
    let options = &connection.options;
    let context = options.context.clone();
    let context = context.or_else(|| kubeconfig::current_context(options.kubeconfig.as_deref()));
    let backend = Backend::connect(connection).await?;
    let caller = backend.nodes().whoami().await?;
    let listen_error =
        |error| FailureKind::Runtime.with_message(format!("cannot listen on 127.0.0.1:{}: {error}", args.port));
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, args.port))
        .await
        .map_err(listen_error)?;
    let origin = format!("http://{}", listener.local_addr().map_err(listen_error)?);
    let server = Rc::new(Server {
        guard: SessionGuard::new()?,
        backend,
        login: Login::Kubectl {
            context: context.unwrap_or_default(),
        },
    });
    write(&format!("{origin}{}\n", server.guard.console_link()))?;
    print_notice(&crate::text::sanitize(&format!(
        "Whoever has this link acts as {} until you press Ctrl-C.",
        caller.principal
    )));
    if !args.no_browser {
        open_browser(&format!("{origin}{}", server.guard.launch_path()));
    }
    LocalSet::new().run_until(accept_connections(listener, server)).await
}

/// Opens `url` in the default browser. Errors are ignored, because the user can still open the printed link.
fn open_browser(url: &str) {
    let opener = if cfg!(target_os = "macos") { "open" } else { "xdg-open" };
    let mut command = Command::new(opener);
    command
        .arg(url)
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    std::thread::spawn(move || command.status());
}

async fn accept_connections(listener: TcpListener, server: Rc<Server>) -> Result<(), Failure> {
    loop {
        let Ok((stream, _)) = listener.accept().await else {
            // Probably out of file descriptors; wait for a connection to close.
            tokio::time::sleep(Duration::from_millis(100)).await;
            continue;
        };
        let server = Rc::clone(&server);
        let service = service_fn(move |request| {
            let server = Rc::clone(&server);
            async move {
                let reply = Box::pin(server.handle(request)).await;
                Ok::<_, Infallible>(reply.unwrap_or_else(|problem| reply::problem_response(&problem)))
            }
        });
        let mut http = http1::Builder::new();
        spawn_local(
            http.timer(TokioTimer::new())
                .serve_connection(TokioIo::new(stream), service),
        );
    }
}

impl Server {
    async fn handle(&self, request: Request<Incoming>) -> Result<Reply, Problem> {
        let (head, body) = request.into_parts();
        let path = head.uri.path();
        guard::check_origin(&head.headers)?;
        if head.method == Method::GET && !path.starts_with("/api/") && path != CONFIG_SETS_PATH {
            let response = match self.guard.redeem_launch_path(path, Instant::now()) {
                Some(link) => confman_console::redirect(&link),
                None => confman_console::respond(path, &head.headers, &self.login),
            };
            return Ok(response.map(Into::into));
        }
        self.guard.check_secret(&head.headers)?;
        let body = Limited::new(body, limits::BODY.value).collect().await;
        let too_large =
            |_| Problem::new(ProblemType::TooLarge, "the body is too large").limit(limits::BODY.format_value());
        let request: Request<Bytes> = Request::from_parts(head, body.map_err(too_large)?.to_bytes());
        if request.uri().path() == CONFIG_SETS_PATH {
            return kubernetes::list_config_sets(&self.backend, request.uri()).await;
        }
        if request.uri().path().starts_with(PREFIX) {
            return Err(Problem::new(
                ProblemType::MethodNotAllowed,
                "the console's files are read-only",
            ));
        }
        match kubernetes::handle_write(&self.backend, &request).await? {
            Some(reply) => Ok(reply),
            None => self.backend.relay(&request).await,
        }
    }
}
