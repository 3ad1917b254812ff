/** Crema has one of each mechanism. These are the other ways to write them, which lint refuses. */
export interface Ban {
  /** ESLint selectors. */
  readonly selectors: readonly string[];
  /** Names the replacement. */
  readonly message: string;
  /** The files or folders that may do this, because they implement the mechanism or cannot use it. */
  readonly except: readonly string[];
  /** By default, a ban applies only to the code that users run. */
  readonly isEverywhere?: boolean;
}

const member = (object: string, property: string): string =>
  `MemberExpression[object.name='${object}'][property.name=/^(${property})$/]`;
const call = (object: string, method: string): string => `CallExpression > ${member(object, method)}.callee`;
const valueImport = (source: string, name: string): string =>
  `ImportDeclaration[source.value=/^(${source})$/][importKind!='type'] > ImportSpecifier[imported.name=/^(${name})$/][importKind!='type']`;
const RESOLVED = "CallExpression[callee.object.name='Promise'][callee.property.name='resolve'][arguments.length=0]";

export const BANS: Readonly<Record<string, Ban>> = {
  "spread-literal": {
    selectors: ["ObjectExpression > SpreadElement > ObjectExpression"],
    message: "Write these properties out. A spread switches off the check for excess properties.",
    except: [],
    isEverywhere: true,
  },
  exit: {
    selectors: [member("process", "exit|exitCode")],
    message: "Throw an error that carries its exit code, or use setExitCode or exitNow from src/program/exit.ts.",
    except: ["src/program/exit.ts"],
  },
  signals: {
    selectors: [
      "CallExpression[callee.object.name='process'][callee.property.name=/^(on|once|addListener)$/]:not([arguments.0.value=/^[a-z]/])",
    ],
    message: "Use onSignals from src/program/signals.ts.",
    except: ["src/program/signals.ts"],
  },
  arguments: {
    selectors: ["CallExpression[callee.property.name='parseAsync']", valueImport("node:util", "parseArgs")],
    message: "Start a program with runProgram from src/program/runProgram.ts.",
    except: ["src/program/runProgram.ts"],
  },
  "secret-file": {
    selectors: [
      "CallExpression[callee.name=/^readFile(Sync)?$/] > .arguments:first-child:matches([name=/key|password|secret|token|jwt/i], [property.name=/key|password|secret|token|jwt/i])",
      "BinaryExpression[operator='&'] > Literal[raw=/^0o0?(77|44|07)$/]",
    ],
    message: "Use readSecretFile from src/program/secretFile.ts.",
    except: ["src/program/secretFile.ts"],
  },
  store: {
    selectors: ["NewExpression[callee.name='ClassicLevel']"],
    message: "Use openLevelDb from src/storage/levelDb.ts.",
    except: ["src/storage/levelDb.ts", "src/storage/lock.ts"],
  },
  server: {
    selectors: [
      valueImport("fastify", "fastify"),
      "ImportDeclaration[source.value='fastify'][importKind!='type'] > ImportDefaultSpecifier",
      valueImport("node:https?|node:http2", "createServer|createSecureServer"),
    ],
    message: "Use createServer from src/http/server.ts.",
    except: ["src/http/server.ts"],
  },
  "health-routes": {
    selectors: [
      "CallExpression[callee.property.name='get'][arguments.0.value=/^.(healthz|readyz|metrics)$/] > :function:not([body.callee.object.name='health'])",
    ],
    message: "Answer with HealthAnswers from src/http/health.ts.",
    except: [],
  },
  "json-rpc": {
    selectors: [
      // The client has no WebSocket, which a subscription needs.
      "ObjectExpression:has(> Property[key.name='method'][value.value!='eth_subscribe']) > Property[key.name='jsonrpc']",
      "NewExpression[callee.name='JsonRpcProvider']",
    ],
    message: "Use createRpc from src/http/rpcClient.ts, or an L1Client's provider for ethers.",
    except: ["src/http/rpcEndpoint.ts"],
  },
  fetch: {
    selectors: ["CallExpression[callee.name='fetch'][arguments.1.type!='Identifier']"],
    message: "Use sendRequest from src/http/request.ts, which limits time and size and hides the URL's secrets.",
    except: ["src/http/request.ts"],
  },
  "join-url": {
    selectors: [
      "NewExpression[callee.name='URL'][arguments.length=2]:not([arguments.1.object.type='MetaProperty']):not([arguments.1.type='Literal'])",
      "TemplateLiteral[quasis.0.value.raw=''][quasis.1.value.raw=/^\\W\\w/][quasis.1.value.raw=/^\\u002f/] > .expressions:first-child:matches([name=/url$/i], [property.name=/url$/i])",
    ],
    message: "Use urlBelow from src/http/httpAddress.ts, which keeps the base's path, query and credentials.",
    // These are file URLs.
    except: ["deploy/artifacts.ts"],
  },
  backoff: {
    selectors: [
      "BinaryExpression[operator='*'] > BinaryExpression[operator='**'][left.value=2][right.type!='Literal']:not([right.operator='/'])",
      "AssignmentExpression[left.name=/Ms$/] BinaryExpression[operator='*'][left.value=2][right.name=/Ms$/]",
      "AssignmentExpression[operator='*='][left.name=/Ms$/]",
    ],
    message: "Use retry or backoffMs from src/runtime/retry.ts.",
    // The pacemaker's pauses are part of the protocol.
    except: ["src/runtime/retry.ts", "src/consensus/pacemaker.ts"],
  },
  timeout: {
    selectors: [
      member("AbortSignal", "timeout"),
      "CallExpression[callee.object.name='Promise'][callee.property.name='race'] > ArrayExpression CallExpression[callee.name='sleep']",
    ],
    message: "Use withTimeout or timeLimit from src/runtime/timeLimit.ts, or wait for a Notifier with a timeout.",
    except: [],
  },
  timers: {
    selectors: [
      "CallExpression[callee.name=/^set(Timeout|Interval)$/]",
      valueImport("node:timers|node:timers.promises", "setTimeout|setInterval"),
    ],
    message: "Use sleep or a Clock from src/runtime/clock.ts, or every from src/runtime/every.ts.",
    except: ["src/runtime/clock.ts", "src/runtime/backgroundTimer.ts", "src/runtime/lineOutput.ts"],
  },
  time: {
    selectors: [
      call("Date", "now"),
      call("performance", "now"),
      "NewExpression[callee.name='Date'][arguments.length=0]",
    ],
    message: "Take the time from a Clock, in src/runtime/clock.ts.",
    except: ["src/runtime"],
  },
  serial: {
    selectors: [
      "AssignmentExpression[left.type='Identifier'][right.callee.property.name=/^(then|catch)$/][right.callee.object.type='Identifier']",
      "AssignmentExpression[left.object.type='ThisExpression'][right.callee.property.name=/^(then|catch)$/][right.callee.object.type=/^(Identifier|MemberExpression)$/]",
      `:matches(PropertyDefinition[key.name=/^(turn|tail|last)$/], VariableDeclarator[id.name=/^(turn|tail|last)$/]) > ${RESOLVED}`,
    ],
    message: "Use Serial from src/runtime/serial.ts to run tasks one at a time.",
    except: ["src/runtime/serial.ts"],
  },
  "to-json": {
    selectors: [
      "CallExpression[callee.object.name='JSON'][callee.property.name='stringify'] > :function BinaryExpression[right.value='bigint']",
    ],
    message: "Use toJson from src/codec/json.ts.",
    // The file of L1 events has Ethereum's hexadecimal numbers.
    except: ["src/codec/json.ts", "src/l1/follower/eventFile.ts"],
  },
  "message-of": {
    selectors: [
      "ConditionalExpression[test.operator='instanceof'][test.right.name='Error'][consequent.property.name='message']",
    ],
    message: "Use messageOf from src/runtime/errors.ts.",
    except: ["src/runtime/errors.ts"],
  },
  "hex-schema": {
    selectors: ["CallExpression[callee.property.name='regex'] > Literal[regex.pattern=/^\\^0x/]"],
    message: "Use hexText or quantity from src/codec/schemas.ts.",
    except: [],
  },
};
