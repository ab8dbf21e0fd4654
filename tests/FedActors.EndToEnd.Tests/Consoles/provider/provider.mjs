// A real provider of OpenID Connect for IntranetTests. Its arguments are its own port and that of the console.
// Any password works. Only ada is a data officer.
import Provider from "oidc-provider";

const [port, consolePort] = process.argv.slice(2);
const provider = new Provider(`http://127.0.0.1:${port}`, {
  clients: [{
    client_id: "console",
    client_secret: "only-for-this-test",
    redirect_uris: [`https://localhost:${consolePort}/signin-oidc`],
  }],
  claims: { openid: ["sub"], profile: ["name", "groups"] },
  findAccount: (_, id) => ({
    accountId: id,
    claims: () => ({ sub: id, name: "Ada Lovelace", groups: id === "ada" ? ["staff", "data-officers"] : ["staff"] }),
  }),
});

// The provider's own login page would load a font from the internet.
provider.use(async (context, next) => {
  await next();
  if (typeof context.body === "string")
    context.body = context.body.replace(/@import url\([^)]*\);/g, "");
});
provider.listen(port, "127.0.0.1", () => console.log("listening"));
