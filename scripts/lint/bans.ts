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
    message: "Throw an error that carries its exit code, or use setExitCode or exitNow from src/base/program/exit.ts.",
    except: ["src/base/program/exit.ts"],
  },
  signals: {
    selectors: [
      "CallExpression[callee.object.name='process'][callee.property.name=/^(on|once|addListener)$/]:not([arguments.0.value=/^[a-z]/])",
    ],
    message: "Use onSignals from src/base/program/signals.ts.",
    except: ["src/base/program/signals.ts"],
  },
  arguments: {
    selectors: ["CallExpression[callee.property.name='parseAsync']", valueImport("node:util", "parseArgs")],
    message: "Start a program with runProgram from src/base/program/runProgram.ts.",
    except: ["src/base/program/runProgram.ts"],
  },
  "secret-file": {
    selectors: [
      "CallExpression[callee.name=/^readFile(Sync)?$/] > .arguments:first-child:matches([name=/key|password|secret|token|jwt/i], [property.name=/key|password|secret|token|jwt/i])",
      "BinaryExpression[operator='&'] > Literal[raw=/^0o0?(77|44|07)$/]",
    ],
    message: "Use readSecretFile from src/base/program/secretFile.ts.",
    except: ["src/base/program/secretFile.ts"],
  },
  store: {
    selectors: ["NewExpression[callee.name='ClassicLevel']"],
    message: "Use openLevelDb from src/base/storage/levelDb.ts.",
    except: ["src/base/storage/levelDb.ts", "src/base/storage/lock.ts"],
  },
  server: {
    selectors: [
      valueImport("fastify", "fastify"),
      "ImportDeclaration[source.value='fastify'][importKind!='type'] > ImportDefaultSpecifier",
      valueImport("node:https?|node:http2", "createServer|createSecureServer"),
    ],
    message: "Use createServer from src/base/http/server.ts.",
    except: ["src/base/http/server.ts"],
  },
  "health-routes": {
    selectors: [
      "CallExpression[callee.property.name='get'][arguments.0.value=/^.(healthz|readyz|metrics)$/] > :function:not([body.callee.object.name='health'])",
    ],
    message: "Answer with HealthAnswers from src/base/http/health.ts.",
    except: [],
  },
  "json-rpc": {
    selectors: [
      // The client has no WebSocket, which a subscription needs.
      "ObjectExpression:has(> Property[key.name='method'][value.value!='eth_subscribe']) > Property[key.name='jsonrpc']",
      "NewExpression[callee.name='JsonRpcProvider']",
    ],
    message: "Use createRpc from src/base/http/rpcClient.ts, or an L1Client's provider for ethers.",
    except: ["src/base/http/rpcEndpoint.ts"],
  },
  fetch: {
    selectors: ["CallExpression[callee.name='fetch'][arguments.1.type!='Identifier']"],
    message: "Use sendRequest from src/base/http/request.ts, which limits time and size and hides the URL's secrets.",
    except: ["src/base/http/request.ts"],
  },
  "join-url": {
    selectors: [
      "NewExpression[callee.name='URL'][arguments.length=2]:not([arguments.1.object.type='MetaProperty']):not([arguments.1.type='Literal'])",
      "TemplateLiteral[quasis.0.value.raw=''][quasis.1.value.raw=/^\\W\\w/][quasis.1.value.raw=/^\\u002f/] > .expressions:first-child:matches([name=/url$/i], [property.name=/url$/i])",
    ],
    message: "Use urlBelow from src/base/http/httpAddress.ts, which keeps the base's path, query and credentials.",
    // These are file URLs.
    except: ["deploy/artifacts.ts"],
  },
  backoff: {
    selectors: [
      "BinaryExpression[operator='*'] > BinaryExpression[operator='**'][left.value=2][right.type!='Literal']:not([right.operator='/'])",
      "AssignmentExpression[left.name=/Ms$/] BinaryExpression[operator='*'][left.value=2][right.name=/Ms$/]",
      "AssignmentExpression[operator='*='][left.name=/Ms$/]",
    ],
    message: "Use retry or backoffMs from src/base/runtime/retry.ts.",
    // The pacemaker's pauses are part of the protocol.
    except: ["src/base/runtime/retry.ts", "src/protocol/consensus/pacemaker.ts"],
  },
  timeout: {
    selectors: [
      member("AbortSignal", "timeout"),
      "CallExpression[callee.object.name='Promise'][callee.property.name='race'] > ArrayExpression CallExpression[callee.name='sleep']",
    ],
    message: "Use withTimeout or timeLimit from src/base/runtime/timeLimit.ts, or wait for a Notifier with a timeout.",
    except: [],
  },
  timers: {
    selectors: [
      "CallExpression[callee.name=/^set(Timeout|Interval)$/]",
      valueImport("node:timers|node:timers.promises", "setTimeout|setInterval"),
    ],
    message: "Use sleep or a Clock from src/base/runtime/clock.ts, or every from src/base/runtime/every.ts.",
    except: ["src/base/runtime/clock.ts", "src/base/runtime/backgroundTimer.ts", "src/base/runtime/lineOutput.ts"],
  },
  time: {
    selectors: [
      call("Date", "now"),
      call("performance", "now"),
      "NewExpression[callee.name='Date'][arguments.length=0]",
    ],
    message: "Take the time from a Clock, in src/base/runtime/clock.ts.",
    except: ["src/base/runtime"],
  },
  serial: {
    selectors: [
      "AssignmentExpression[left.type='Identifier'][right.callee.property.name=/^(then|catch)$/][right.callee.object.type='Identifier']",
      "AssignmentExpression[left.object.type='ThisExpression'][right.callee.property.name=/^(then|catch)$/][right.callee.object.type=/^(Identifier|MemberExpression)$/]",
      `:matches(PropertyDefinition[key.name=/^(turn|tail|last)$/], VariableDeclarator[id.name=/^(turn|tail|last)$/]) > ${RESOLVED}`,
    ],
    message: "Use Serial from src/base/runtime/serial.ts to run tasks one at a time.",
    except: ["src/base/runtime/serial.ts"],
  },
  "to-json": {
    selectors: [
      "CallExpression[callee.object.name='JSON'][callee.property.name='stringify'] > :function BinaryExpression[right.value='bigint']",
    ],
    message: "Use toJson from src/base/codec/json.ts.",
    // The file of L1 events has Ethereum's hexadecimal numbers.
    except: ["src/base/codec/json.ts", "src/l1/follower/eventFile.ts"],
  },
  "message-of": {
    selectors: [
      "ConditionalExpression[test.operator='instanceof'][test.right.name='Error'][consequent.property.name='message']",
    ],
    message: "Use messageOf from src/base/runtime/errors.ts.",
    except: ["src/base/runtime/errors.ts"],
  },
  "hex-schema": {
    selectors: ["CallExpression[callee.property.name='regex'] > Literal[regex.pattern=/^\\^0x/]"],
    message: "Use hexText or quantity from src/base/codec/schemas.ts.",
    except: [],
  },
};
